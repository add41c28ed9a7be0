// The certificates, CAs and handshake settings that connections share. A new context is created
// when one of them changes, and existing connections keep the one that they began with.
//
// A context is immutable, so any thread may use it. An error of Make is one line for the operator.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "server/tls/ca_folder.h"
#include "server/tls/credentials.h"
#include "server/tls/settings.h"

struct ssl_ctx_st;
struct ssl_st;
struct x509_store_ctx_st;

namespace holdfast::server::tls {

class Context {
 public:
  // A caller that replaces its context passes the same `ca_rules` each time.
  static Result<std::shared_ptr<const Context>> Make(const Settings& settings,
                                                     CaFolderRules& ca_rules);
  static Result<std::shared_ptr<const Context>> Make(const Settings& settings);
  ~Context();
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  // For one connection, which owns it and keeps this alive.
  ssl_st* NewSession() const;
  UserFrom user_from() const { return user_from_; }
  const std::vector<Credentials>& credentials() const { return credentials_; }
  // What keeps clients away today, and settings or files that have no effect.
  std::vector<std::string> Warnings() const;
  // It is empty unless no authority is trusted because the files of a folder have the wrong names.
  const std::string& misnamed_cas() const { return misnamed_cas_; }
  // It is empty unless nodes with the same authorities would reject the certificate.
  const std::string& rejection_by_peers() const { return rejection_by_peers_; }

 private:
  explicit Context(bool dials = false);
  Status SetRules(const Settings& settings);
  Status SetCas(const Settings& settings, CaFolderRules& ca_rules);
  Status SetCertificates(const Settings& settings);
  void SetSessions(const Settings& settings);
  static int VerifyPeer(x509_store_ctx_st* check, void* context);
  static int ChooseCertificate(ssl_st* session, void* context);

  ssl_ctx_st* context_;
  std::vector<Credentials> credentials_;
  UserFrom user_from_ = UserFrom::kNowhere;
  bool has_ca_ = true;
  std::string misnamed_cas_;
  std::string rejection_by_peers_;
  std::vector<std::string> peer_names_;
  std::vector<std::string> without_effect_;  // warnings
};

}  // namespace holdfast::server::tls
