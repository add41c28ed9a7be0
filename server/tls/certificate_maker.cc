#include "server/tls/certificate_maker.h"

#include <fmt/core.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/text.h"
#include "server/tls/credentials.h"
#include "server/tls/pem.h"

namespace holdfast::server::tls {
namespace {

constexpr size_t kMostNameBytes = 64;  // X.509 allows no longer common name.
constexpr int kValidDays = 3653;
constexpr uint64_t kMostCaFileBytes = 1 << 20;

struct KeyedCertificate {
  Certificate certificate;
  Key key;
};

std::unexpected<Error> CannotMake() {
  return MakeError(ErrorCode::kIoError, "could not create a certificate: " + LastReason());
}

Status CheckCertificateName(const std::string& name) {
  const auto is_alphanumeric = [](char c) {
    return (c >= '0' && c <= '9') || (LowerCase(c) >= 'a' && LowerCase(c) <= 'z');
  };
  const auto is_allowed = [&](char c) {
    return is_alphanumeric(c) || c == '.' || c == '-' || c == '_';
  };
  if (!name.empty() && name.size() <= kMostNameBytes && is_alphanumeric(name.front()) &&
      std::ranges::all_of(name, is_allowed) && !EqualIgnoringCase(name, "ca"))
    return {};
  std::string shown = name.substr(0, kMostNameBytes + 1);
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("'{}' cannot name a node: a name has 1 to {} letters, digits and "
                               "characters of \".-_\", begins with a letter or digit, and is not "
                               "\"ca\"",
                               shown, kMostNameBytes));
}

bool AddExtension(X509* certificate, X509* issuer, int kind, const char* value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value);
  const bool added = extension != nullptr && X509_add_ext(certificate, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added;
}

bool AddExtensions(X509* made, X509* issuer) {
  if (!AddExtension(made, issuer, NID_subject_key_identifier, "hash")) return false;
  if (made == issuer) {
    return AddExtension(made, issuer, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           AddExtension(made, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  return AddExtension(made, issuer, NID_authority_key_identifier, "keyid,issuer") &&
         AddExtension(made, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
         AddExtension(made, issuer, NID_key_usage, "critical,digitalSignature") &&
         AddExtension(made, issuer, NID_ext_key_usage, "serverAuth,clientAuth");
}

bool SetRandomSerial(X509* certificate) {
  BIGNUM* number = BN_new();
  const bool set = number != nullptr &&
                   BN_rand(number, 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
                   BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != nullptr;
  BN_free(number);
  return set;
}

// If `ca` is null, it creates a CA. The validity begins a day ago, since clocks differ.
Result<KeyedCertificate> Issue(const std::string& name, const KeyedCertificate* ca) {
  KeyedCertificate issued{Certificate(X509_new()), Key(EVP_EC_gen("P-256"))};
  X509* made = issued.certificate.get();
  if (made == nullptr || issued.key == nullptr) return CannotMake();
  const KeyedCertificate& signer = ca != nullptr ? *ca : issued;
  const auto* text = reinterpret_cast<const unsigned char*>(name.c_str());
  const bool complete =
      X509_set_version(made, X509_VERSION_3) == 1 && SetRandomSerial(made) &&
      X509_time_adj_ex(X509_getm_notBefore(made), -1, 0, nullptr) != nullptr &&
      X509_time_adj_ex(X509_getm_notAfter(made), kValidDays, 0, nullptr) != nullptr &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_ASC, text,
                                 -1, -1, 0) == 1 &&
      X509_set_issuer_name(made, X509_get_subject_name(signer.certificate.get())) == 1 &&
      X509_set_pubkey(made, issued.key.get()) == 1 &&
      AddExtensions(made, signer.certificate.get()) &&
      X509_sign(made, signer.key.get(), EVP_sha256()) > 0;
  if (!complete) return CannotMake();
  return issued;
}

template <typename Write>
Result<std::string> PemText(const Write& print) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> memory(BIO_new(BIO_s_mem()), BIO_free);
  if (memory == nullptr || print(memory.get()) != 1) return CannotMake();
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return std::string(text, static_cast<size_t>(size));
}

// Removes the file again if it cannot be written.
Status CreatePemFile(FileSystem& files, const std::string& path, std::string_view text,
                     bool secret) {
  // A file that is to be like one that does not exist is readable only by its owner.
  const std::string absent = path + "/absent";
  const auto file =
      HF_TRY(files.Open(path, {.write = true,
                               .create = true,
                               .exclusive = true,
                               .like = secret ? std::string_view(absent) : std::string_view()}));
  Status written = file->WriteAt(0, std::array{text});
  if (written) written = file->Sync();
  if (!written) static_cast<void>(files.Unlink(path));
  return written;
}

// `stem` is the path of both files without their extensions.
Status SavePair(FileSystem& files, const std::string& stem, const KeyedCertificate& pair) {
  const std::string key = HF_TRY(PemText([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, pair.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  }));
  const std::string certificate =
      HF_TRY(PemText([&](BIO* out) { return PEM_write_bio_X509(out, pair.certificate.get()); }));
  HF_TRY_STATUS(CreatePemFile(files, stem + ".key", key, true));
  Status saved = CreatePemFile(files, stem + ".crt", certificate, false);
  if (!saved) static_cast<void>(files.Unlink(stem + ".key"));
  return saved;
}

Result<bool> HasPair(FileSystem& files, const std::string& stem) {
  const bool has_certificate = HF_TRY(files.Exists(stem + ".crt"));
  const bool has_key = HF_TRY(files.Exists(stem + ".key"));
  if (has_certificate == has_key) return has_key;
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{0}.{1} exists, but {0}.{2} is missing: restore it, or remove both",
                               stem, has_key ? "key" : "crt", has_key ? "crt" : "key"));
}

Result<std::string> ReadCaFile(FileSystem& files, const std::string& path) {
  const auto file = HF_TRY(files.Open(path, {}));
  const uint64_t size = HF_TRY(file->Size());
  std::string text(std::min(size, kMostCaFileBytes), '\0');
  text.resize(HF_TRY(file->ReadAt(0, text)));
  return text;
}

Result<KeyedCertificate> LoadCa(FileSystem& files, const std::string& stem) {
  const std::string path = stem + ".crt";
  const std::string key_path = stem + ".key";
  const std::string pem = HF_TRY(ReadCaFile(files, path));
  const std::string key_pem = HF_TRY(ReadCaFile(files, key_path));
  std::vector<Certificate> found = HF_TRY(CertificatesIn(pem, path));
  Key key = HF_TRY(KeyIn(key_pem, key_path, ""));
  HF_TRY_STATUS(CheckTime(found.front(), path));
  if (X509_check_private_key(found.front().get(), key.get()) != 1) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("{} is not the key of {}: {}", key_path, path, LastReason()));
  }
  if (X509_check_ca(found.front().get()) == 0)
    return MakeError(ErrorCode::kInvalidArgument, path + " is not a certificate authority");
  return KeyedCertificate{std::move(found.front()), std::move(key)};
}

Result<KeyedCertificate> CreateCa(FileSystem& files, const std::string& stem) {
  KeyedCertificate ca = HF_TRY(Issue("Holdfast cluster authority", nullptr));
  HF_TRY_STATUS(SavePair(files, stem, ca));
  return ca;
}

}  // namespace

Status MakePeerCertificates(FileSystem& files, const std::string& directory,
                            std::span<const std::string> names) {
  for (const std::string& name : names) HF_TRY_STATUS(CheckCertificateName(name));
  HF_TRY_STATUS(files.CreateDirectory(directory));
  const std::string prefix = directory + "/";
  const bool has_ca = HF_TRY(HasPair(files, prefix + "ca"));
  std::vector<std::string> missing;
  for (const std::string& name : names) {
    const bool exists = HF_TRY(HasPair(files, prefix + name));
    if (exists && !has_ca) {
      return MakeError(
          ErrorCode::kInvalidArgument,
          fmt::format("{0}{1}.crt exists, but its authority {0}ca.crt is missing", prefix, name));
    }
    if (!exists && std::ranges::find(missing, name) == missing.end()) missing.push_back(name);
  }
  const KeyedCertificate ca =
      HF_TRY(has_ca ? LoadCa(files, prefix + "ca") : CreateCa(files, prefix + "ca"));
  for (const std::string& name : missing) {
    const KeyedCertificate issued = HF_TRY(Issue(name, &ca));
    HF_TRY_STATUS(SavePair(files, prefix + name, issued));
  }
  return files.SyncDirectory(directory);
}

}  // namespace holdfast::server::tls
