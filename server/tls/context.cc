#include "server/tls/context.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::server::tls {
namespace {

std::unexpected<Error> Refuse(std::string why) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(why));
}

struct Protocol {
  std::string_view name;
  uint64_t refused_by;
};
constexpr Protocol kProtocols[] = {{"TLSv1", SSL_OP_NO_TLSv1},
                                   {"TLSv1.1", SSL_OP_NO_TLSv1_1},
                                   {"TLSv1.2", SSL_OP_NO_TLSv1_2},
                                   {"TLSv1.3", SSL_OP_NO_TLSv1_3}};

// The options that refuse all others.
Result<uint64_t> RefusedProtocols(std::string_view text) {
  uint64_t refused = 0;
  for (const Protocol& protocol : kProtocols) refused |= protocol.refused_by;
  for (const std::string& word : config::ListWords(text)) {
    const auto known = std::ranges::find_if(kProtocols, [&](const Protocol& protocol) {
      return EqualIgnoringCase(protocol.name, word);
    });
    if (known == std::end(kProtocols)) {
      return Refuse(
          "Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and "
          "'TLSv1.3'.");
    }
    refused &= ~known->refused_by;
  }
  return refused;
}

struct TrustedCas {
  size_t count = 0;
  size_t valid = 0;                           // These are within their dates today.
  std::vector<std::string> passed_over = {};  // There is a warning for each file of a folder.
  std::string misnamed = {};  // It is one of those files whose folder has no hash names.
};

Status Trust(X509_STORE* store, const std::string& path, CaFolderRules& ca_rules,
             TrustedCas& trusted) {
  std::error_code failed;
  const bool folder = std::filesystem::is_directory(path, failed);
  const CaFiles files = folder ? ca_rules.ChooseFiles(path) : CaFiles{{path}, {}};
  for (const std::string& file : files.passed_over) {
    trusted.passed_over.push_back(fmt::format(
        "{} is ignored: {}", file,
        files.lacks_hash_names
            ? "in a directory without hashed file names, only *.crt and *.pem are trusted"
            : "its directory has or had hashed file names, so only certificates with a matching "
              "hashed name are trusted (see 'openssl rehash')"));
    if (files.lacks_hash_names) trusted.misnamed = file;
  }
  for (const std::string& file : files.trusted) {
    const auto pem = ReadPem(file);
    const auto found = pem ? CertificatesIn(*pem, file) : std::unexpected(pem.error());
    if (!found && folder) continue;  // a key, or somebody's notes
    if (!found) return std::unexpected(found.error());
    for (const Certificate& ca : *found) {
      if (X509_STORE_add_cert(store, ca.get()) != 1)
        return Refuse(fmt::format("{}: {}", file, LastReason()));
      ++trusted.count;
      if (CheckTime(ca, file)) ++trusted.valid;
    }
  }
  return {};
}

// OpenSSL would take a name that begins with a dot for all names of that domain.
bool HasName(X509* certificate, const std::string& name) {
  constexpr int kNoAddress = -2;
  const int has_address = X509_check_ip_asc(certificate, name.c_str(), 0);
  if (has_address != kNoAddress) return has_address == 1;
  return !name.empty() && !name.starts_with('.') &&
         X509_check_host(certificate, name.data(), name.size(),
                         X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
}

}  // namespace

Context::Context(bool dials) : context_(SSL_CTX_new(dials ? TLS_method() : TLS_server_method())) {
  HF_CHECK(context_ != nullptr);
}
Context::~Context() { SSL_CTX_free(context_); }

Result<std::shared_ptr<const Context>> Context::Make(const Settings& settings) {
  CaFolderRules ca_rules;
  return Make(settings, ca_rules);
}

Result<std::shared_ptr<const Context>> Context::Make(const Settings& settings,
                                                     CaFolderRules& ca_rules) {
  HF_CHECK(settings.dials || !settings.certificates.empty());
  if (!settings.certificates.empty()) {
    const CertificateFiles& first = settings.certificates.front();
    if (first.certificate.empty()) return Refuse("No tls-cert-file configured!");
    if (first.key.empty()) return Refuse("No tls-key-file configured!");
  }
  std::shared_ptr<Context> made(new Context(settings.dials));
  HF_TRY_STATUS(made->SetRules(settings));
  HF_TRY_STATUS(made->SetCas(settings, ca_rules));
  HF_TRY_STATUS(made->SetCertificates(settings));
  made->SetSessions(settings);
  made->user_from_ = settings.user_from;
  if (settings.between_peers) {
    const Status verified =
        made->credentials_.front().VerifyForPeers(SSL_CTX_get_cert_store(made->context_));
    if (!verified) made->rejection_by_peers_ = verified.error().message;
  }
  return made;
}

Status Context::SetCertificates(const Settings& settings) {
  for (const CertificateFiles& files : settings.certificates) {
    Credentials& read =
        credentials_.emplace_back(HF_TRY(Credentials::Read(files, settings.key_password)));
    read.FindChain(SSL_CTX_get_cert_store(context_));
    if (credentials_.size() == 1) {
      HF_TRY_STATUS(read.GiveTo(context_));
      continue;
    }
    // The others are given to sessions that ask for them: here it only shows whether they fit.
    const Context trial;
    HF_TRY_STATUS(read.GiveTo(trial.context_));
    // But who asks for no name may need the first's other key.
    if (read.SharesNameWith(credentials_.front())) static_cast<void>(read.GiveTo(context_, true));
  }
  if (credentials_.size() > 1) SSL_CTX_set_cert_cb(context_, ChooseCertificate, this);
  return {};
}

Status Context::SetRules(const Settings& settings) {
  // Who sends no more may still read, goodbye or not.
  SSL_CTX_set_options(
      context_, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  const std::string_view protocols =
      settings.protocols.empty() ? "TLSv1.2 TLSv1.3" : std::string_view(settings.protocols);
  SSL_CTX_set_options(context_, HF_TRY(RefusedProtocols(protocols)));
  if (settings.own_cipher_order) SSL_CTX_set_options(context_, SSL_OP_CIPHER_SERVER_PREFERENCE);
  // An idle connection keeps no buffers; one recv(2) takes all that has come.
  SSL_CTX_set_mode(context_, SSL_MODE_RELEASE_BUFFERS);
  // Else one client could keep the thread with records that carry nothing.
  SSL_CTX_clear_mode(context_, SSL_MODE_AUTO_RETRY);
  SSL_CTX_set_read_ahead(context_, 1);
  ERR_clear_error();
  if (!settings.ciphers.empty() && SSL_CTX_set_cipher_list(context_, settings.ciphers.c_str()) != 1)
    return Refuse("Failed to configure ciphers: " + settings.ciphers);
  if (!settings.ciphersuites.empty() &&
      SSL_CTX_set_ciphersuites(context_, settings.ciphersuites.c_str()) != 1)
    return Refuse("Failed to configure ciphersuites: " + settings.ciphersuites);
  if (settings.dh_file.empty()) {
    SSL_CTX_set_dh_auto(context_, 1);
    return {};
  }
  const std::string pem = HF_TRY(ReadPem(settings.dh_file));
  Key parameters = HF_TRY(ParametersIn(pem, settings.dh_file));
  if (SSL_CTX_set0_tmp_dh_pkey(context_, parameters.get()) != 1)
    return Refuse(fmt::format("{}: {}", settings.dh_file, LastReason()));
  static_cast<void>(parameters.release());  // the context's now
  return {};
}

// They are read even if clients show no certificates: the server's own chain may lack some.
Status Context::SetCas(const Settings& settings, CaFolderRules& ca_rules) {
  TrustedCas trusted;
  for (const std::string& path : settings.ca_paths) {
    std::error_code failed;
    if (std::ranges::count(settings.optional_ca_paths, path) != 0 &&
        !std::filesystem::exists(path, failed) && !failed) {
      without_effect_.push_back(
          fmt::format("{} in tls-ca-cert-dir is ignored: it does not exist", path));
      continue;
    }
    HF_TRY_STATUS(Trust(SSL_CTX_get_cert_store(context_), path, ca_rules, trusted));
    // Where c_rehash has run, authorities that come later are found as well.
    if (std::filesystem::is_directory(path, failed))
      SSL_CTX_load_verify_dir(context_, path.c_str());
  }
  // A node refuses a context that has warnings, and a retired file is no reason for that.
  if (!settings.between_peers || trusted.misnamed.empty() || trusted.count == 0)
    std::ranges::move(trusted.passed_over, std::back_inserter(without_effect_));
  if (settings.client_certificates == ClientCertificates::kNone) {
    if (settings.user_from == UserFrom::kNowhere) return {};
    return Refuse(
        "tls-auth-clients-user needs client certificates: set tls-auth-clients to yes, or "
        "tls-auth-clients-user to off");
  }
  if (settings.ca_paths.empty()) {
    return Refuse(
        "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-auth-clients is "
        "enabled!");
  }
  has_ca_ = trusted.valid > 0;
  if (trusted.count == 0 && !trusted.misnamed.empty()) {
    misnamed_cas_ = fmt::format(
        "no CA certificate is trusted, because only *.crt and *.pem count in the directory of {}: "
        "give the files of your CAs such names",
        trusted.misnamed);
  }
  const bool needed = settings.client_certificates == ClientCertificates::kNeeded;
  SSL_CTX_set_verify(context_, SSL_VERIFY_PEER | (needed ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                     nullptr);
  peer_names_ = settings.peer_names;
  if (!peer_names_.empty()) SSL_CTX_set_cert_verify_callback(context_, VerifyPeer, this);
  return {};
}

// OpenSSL's list of expected hosts cannot hold addresses as alternatives, so each is checked here.
int Context::VerifyPeer(x509_store_ctx_st* check, void* context) {
  if (X509_verify_cert(check) != 1) return 0;
  const auto is_shown = [check](const std::string& name) {
    return HasName(X509_STORE_CTX_get0_cert(check), name);
  };
  if (std::ranges::any_of(static_cast<const Context*>(context)->peer_names_, is_shown)) return 1;
  X509_STORE_CTX_set_error(check, X509_V_ERR_HOSTNAME_MISMATCH);
  return 0;
}

void Context::SetSessions(const Settings& settings) {
  // Without it, a session that is taken up again fails as soon as client certificates are asked
  // for.
  static constexpr unsigned char kName[] = "holdfast";
  HF_CHECK(SSL_CTX_set_session_id_context(context_, kName, sizeof(kName) - 1) == 1);
  if (!settings.caches_sessions) {
    SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context_, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context_, 0);
    return;
  }
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_SERVER);
  SSL_CTX_sess_set_cache_size(context_, settings.cached_sessions);
  SSL_CTX_set_timeout(context_, settings.session_seconds);
}

// Each in a line of its own.
std::vector<std::string> Context::Warnings() const {
  std::vector<std::string> warnings = without_effect_;
  for (const Credentials& shown : credentials_) {
    if (const Status checked = shown.CheckTimes(); !checked)
      warnings.push_back(checked.error().message);
  }
  if (!has_ca_)
    warnings.emplace_back(
        "no CA certificate is currently valid, so all client certificates are rejected");
  return warnings;
}

ssl_st* Context::NewSession() const {
  SSL* session = SSL_new(context_);
  HF_CHECK(session != nullptr);
  SSL_set_accept_state(session);
  return session;
}

// All that are for the name, as they may have keys of different kinds: the client's ciphers decide.
int Context::ChooseCertificate(ssl_st* session, void* context) {
  const char* asked = SSL_get_servername(session, TLSEXT_NAMETYPE_host_name);
  if (asked == nullptr) return 1;
  const std::string name = asked;
  bool found = false;
  for (const auto match : {Credentials::Match::kExact, Credentials::Match::kWildcard}) {
    for (const Credentials& credentials : static_cast<const Context*>(context)->credentials_) {
      if (!credentials.IsFor(name, match)) continue;
      if (!found) SSL_certs_clear(session);
      found = true;
      credentials.GiveTo(session);
    }
    if (found) break;
  }
  ERR_clear_error();
  return 1;
}

}  // namespace holdfast::server::tls
