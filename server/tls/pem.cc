#include "server/tls/pem.h"

#include <fmt/core.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace holdfast::server::tls {
namespace {

constexpr size_t kMostBytes = 16 << 20;  // the largest bundles of authorities have half a megabyte

struct FreeBio {
  void operator()(BIO* bio) const { BIO_free(bio); }
};
using Bio = std::unique_ptr<BIO, FreeBio>;

Bio Reader(const std::string& text) {
  return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::unexpected<Error> RefuseFile(const std::string& path, std::string_view why) {
  return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, why));
}

// Never asks at the terminal, as OpenSSL would.
int GivePassword(char* room, int size, int /*for_writing*/, void* password) {
  const auto& text = *static_cast<const std::string*>(password);
  if (text.empty() || text.size() > static_cast<size_t>(size)) return -1;
  text.copy(room, text.size());
  return static_cast<int>(text.size());
}

// PEM is ASCII, whatever encoding an editor chose.
std::string AsAscii(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (!text.starts_with("\xff\xfe") && !text.starts_with("\xfe\xff")) return std::string(text);
  std::string ascii(text.substr(2));
  std::erase(ascii, '\0');
  return ascii;
}

}  // namespace

void Free::operator()(x509_st* certificate) const { X509_free(certificate); }
void Free::operator()(evp_pkey_st* key) const { EVP_PKEY_free(key); }

std::string LastReason() {
  const unsigned long error = ERR_peek_last_error();
  const char* reason = ERR_reason_error_string(error);
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

std::string CommonNameOf(const x509_st* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  if (name.find('\0') != std::string::npos) return {};
  return name;
}

Result<std::string> ReadPem(const std::string& path) {
  std::error_code failed;
  const bool regular = std::filesystem::is_regular_file(path, failed);
  if (failed) return RefuseFile(path, failed.message());
  if (!regular) return RefuseFile(path, "is not a file");
  const auto size = std::filesystem::file_size(path, failed);
  if (failed || size > kMostBytes) return RefuseFile(path, "the file is larger than 16 MB");
  std::string text(static_cast<size_t>(size), '\0');
  // The "e" means close-on-exec: no program that the host starts may inherit a private key.
  std::FILE* file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return RefuseFile(path, std::strerror(errno));
  text.resize(std::fread(text.data(), 1, text.size(), file));
  static_cast<void>(std::fclose(file));
  return AsAscii(text);
}

std::vector<std::string> MembersOf(const std::string& path) {
  std::vector<std::string> members;
  std::error_code failed;
  std::filesystem::directory_iterator member(path, failed);
  const std::filesystem::directory_iterator end;
  for (; !failed && member != end; member.increment(failed)) members.push_back(member->path());
  std::ranges::sort(members);
  return members;
}

Result<std::vector<Certificate>> CertificatesIn(const std::string& pem, const std::string& path) {
  std::vector<Certificate> found;
  const Bio reader = Reader(pem);
  ERR_clear_error();
  while (X509* certificate = PEM_read_bio_X509_AUX(reader.get(), nullptr, nullptr, nullptr))
    found.emplace_back(certificate);
  const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = LastReason();
  if (!at_end) return RefuseFile(path, "a certificate is damaged: " + reason);
  if (found.empty())
    return RefuseFile(path, "the file contains no certificate in PEM format (BEGIN CERTIFICATE)");
  return found;
}

Result<Key> KeyIn(const std::string& pem, const std::string& path, const std::string& password) {
  const Bio reader = Reader(pem);
  ERR_clear_error();
  std::string secret = password;
  Key key(PEM_read_bio_PrivateKey(reader.get(), nullptr, GivePassword, &secret));
  if (key != nullptr) return key;
  const std::string reason = LastReason();
  if (pem.find("ENCRYPTED") != std::string::npos) {
    return RefuseFile(path, password.empty()
                                ? "the key is encrypted, and tls-key-file-pass is not set"
                                : "the key cannot be decrypted with tls-key-file-pass: " + reason);
  }
  if (pem.find("PRIVATE KEY") == std::string::npos)
    return RefuseFile(path, "the file contains no private key in PEM format (BEGIN PRIVATE KEY)");
  return RefuseFile(path, "the private key is damaged: " + reason);
}

Result<Key> ParametersIn(const std::string& pem, const std::string& path) {
  const Bio reader = Reader(pem);
  ERR_clear_error();
  Key parameters(PEM_read_bio_Parameters(reader.get(), nullptr));
  const int kind = parameters == nullptr ? 0 : EVP_PKEY_get_base_id(parameters.get());
  if (kind == EVP_PKEY_DH || kind == EVP_PKEY_DHX) return parameters;
  return RefuseFile(path, "the file contains no Diffie-Hellman parameters in PEM format");
}

}  // namespace holdfast::server::tls
