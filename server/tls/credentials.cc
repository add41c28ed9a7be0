#include "server/tls/credentials.h"

#include <fmt/core.h>
#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::server::tls {
namespace {

// A list of the chain that borrows its certificates.
struct FreeStack {
  void operator()(STACK_OF(X509) * stack) const { sk_X509_free(stack); }
};
using Stack = std::unique_ptr<STACK_OF(X509), FreeStack>;

// Null for none: OpenSSL takes an empty list for a chain.
Stack StackOf(const std::vector<Certificate>& certificates) {
  if (certificates.empty()) return nullptr;
  Stack stack(sk_X509_new_null());
  for (const Certificate& certificate : certificates) {
    HF_CHECK(sk_X509_push(stack.get(), certificate.get()) > 0);
  }
  return stack;
}

std::string TextOf(void (*print)(BIO*, const X509*), const X509* certificate) {
  BIO* bio = BIO_new(BIO_s_mem());
  print(bio, certificate);
  char* text = nullptr;
  const long size = BIO_get_mem_data(bio, &text);
  std::string copy(text, static_cast<size_t>(std::max(size, 0L)));
  BIO_free(bio);
  return copy;
}

std::string EndText(const Certificate& certificate) {
  return TextOf([](BIO* bio, const X509* x) { ASN1_TIME_print(bio, X509_get0_notAfter(x)); },
                certificate.get());
}

}  // namespace

std::string SubjectText(const Certificate& certificate) {
  return TextOf(
      [](BIO* bio, const X509* x) {
        X509_NAME_print_ex(bio, X509_get_subject_name(x), 0,
                           XN_FLAG_ONELINE & ~ASN1_STRFLGS_ESC_MSB);
      },
      certificate.get());
}

Status CheckTime(const Certificate& certificate, const std::string& file) {
  const bool has_begun = X509_cmp_current_time(X509_get0_notBefore(certificate.get())) < 0;
  const bool has_ended = X509_cmp_current_time(X509_get0_notAfter(certificate.get())) < 0;
  if (has_begun && !has_ended) return {};
  const std::string begin =
      TextOf([](BIO* bio, const X509* x) { ASN1_TIME_print(bio, X509_get0_notBefore(x)); },
             certificate.get());
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{}: the certificate of '{}' {} {}", file, SubjectText(certificate),
                               has_ended ? "has expired:" : "is not valid before",
                               has_ended ? EndText(certificate) : begin));
}

// The leaf is the certificate that the key belongs to, wherever it stands in the file.
Result<Credentials> Credentials::Read(const CertificateFiles& files, const std::string& password) {
  Credentials read;
  read.file_ = files.certificate;
  const std::string pem = HF_TRY(ReadPem(files.certificate));
  read.chain_ = HF_TRY(CertificatesIn(pem, files.certificate));
  const std::string key_pem = HF_TRY(ReadPem(files.key));
  read.key_ = HF_TRY(KeyIn(key_pem, files.key, password));
  const auto leaf = std::ranges::find_if(read.chain_, [&](const Certificate& certificate) {
    return X509_check_private_key(certificate.get(), read.key_.get()) == 1;
  });
  if (leaf == read.chain_.end()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the private key in {} does not belong to the certificate in {}",
                                 files.key, files.certificate));
  }
  read.leaf_ = std::move(*leaf);
  read.chain_.erase(leaf);
  return read;
}

// Further up clients may know another way: many files carry a root that was once signed by an older
// one, or two certificates of one signer.
Status Credentials::CheckTimes() const {
  HF_TRY_STATUS(CheckTime(leaf_, file_));
  Status checked;
  for (const Certificate& signer : chain_) {
    if (X509_check_issued(signer.get(), leaf_.get()) != X509_V_OK) continue;
    checked = CheckTime(signer, file_);
    if (checked) break;
  }
  return checked;
}

Status Credentials::CheckServerPurpose() const {
  if (X509_check_purpose(leaf_.get(), X509_PURPOSE_SSL_SERVER, 0) == 1) return {};
  return MakeError(
      ErrorCode::kInvalidArgument,
      fmt::format("{}: the key usage of the certificate of '{}' does not allow a server "
                  "to use it (serverAuth)",
                  file_, SubjectText(leaf_)));
}

Status Credentials::VerifyForPeers(x509_store_st* ca_store) const {
  const Stack chain = StackOf(chain_);
  for (const auto& [purpose, usage] :
       {std::pair("ssl_server", "serverAuth"), std::pair("ssl_client", "clientAuth")}) {
    const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(
        X509_STORE_CTX_new(), X509_STORE_CTX_free);
    HF_CHECK(check != nullptr &&
             X509_STORE_CTX_init(check.get(), ca_store, leaf_.get(), chain.get()) == 1 &&
             X509_STORE_CTX_set_default(check.get(), purpose) == 1);
    const bool verified = X509_verify_cert(check.get()) == 1;
    ERR_clear_error();
    if (verified) continue;
    const int verdict = X509_STORE_CTX_get_error(check.get());
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("{}: other nodes would reject the certificate of '{}': {}{}",
                                 file_, SubjectText(leaf_), X509_verify_cert_error_string(verdict),
                                 verdict == X509_V_ERR_INVALID_PURPOSE
                                     ? fmt::format(" (it and its issuers must allow {})", usage)
                                     : ""));
  }
  return {};
}

bool Credentials::operator==(const Credentials& other) const {
  const auto same = [](const Certificate& one, const Certificate& another) {
    return X509_cmp(one.get(), another.get()) == 0;
  };
  return same(leaf_, other.leaf_) && std::ranges::equal(chain_, other.chain_, same);
}

bool Credentials::SharesNameWith(const Credentials& other) const {
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(other.leaf_.get(), NID_subject_alt_name, nullptr, nullptr));
  bool shares = false;
  for (int i = 0; i < sk_GENERAL_NAME_num(names) && !shares; ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_DNS) continue;
    const auto* text = reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName));
    shares = IsFor({text, static_cast<size_t>(ASN1_STRING_length(name->d.dNSName))}, Match::kExact);
  }
  GENERAL_NAMES_free(names);
  return shares;
}

void Credentials::FindChain(x509_store_st* ca_store) {
  X509_STORE_CTX* search = X509_STORE_CTX_new();
  if (chain_.empty() && X509_STORE_CTX_init(search, ca_store, leaf_.get(), nullptr) == 1) {
    X509_verify_cert(search);  // it is not the verdict that counts
    STACK_OF(X509)* found = X509_STORE_CTX_get1_chain(search);
    for (int i = 1; i < sk_X509_num(found); ++i) {
      X509* signer = sk_X509_value(found, i);
      const bool is_root = (X509_get_extension_flags(signer) & EXFLAG_SS) != 0;
      if (!is_root && X509_up_ref(signer) == 1) chain_.emplace_back(signer);
    }
    sk_X509_pop_free(found, X509_free);
  }
  X509_STORE_CTX_free(search);
  ERR_clear_error();
}

// The common name counts only where the certificate lists no names, as for clients.
bool Credentials::IsFor(const std::string& host, Match match) const {
  const unsigned flags = match == Match::kExact ? X509_CHECK_FLAG_NO_WILDCARDS : 0;
  return X509_check_host(leaf_.get(), host.data(), host.size(), flags, nullptr) == 1;
}

Status Credentials::GiveTo(ssl_ctx_st* context, bool beside) const {
  const Stack chain = StackOf(chain_);
  const int replaces = beside ? 0 : 1;
  if (SSL_CTX_use_cert_and_key(context, leaf_.get(), key_.get(), chain.get(), replaces) == 1)
    return {};
  return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", file_, LastReason()));
}

bool Credentials::GiveTo(ssl_st* session) const {
  const Stack chain = StackOf(chain_);
  return SSL_use_cert_and_key(session, leaf_.get(), key_.get(), chain.get(), 0) == 1;
}

std::string Credentials::Text() const {
  return fmt::format("{}, valid until {}", SubjectText(leaf_), EndText(leaf_));
}

}  // namespace holdfast::server::tls
