// One certificate of the server with its chain and its key, ready to be presented to clients. It is
// a movable value that any thread may read. An error is one line that names the file.
#pragma once

#include <string>
#include <vector>

#include "holdfast/result.h"
#include "server/tls/pem.h"
#include "server/tls/settings.h"

struct ssl_ctx_st;
struct ssl_st;
struct x509_store_st;

namespace holdfast::server::tls {

class Credentials {
 public:
  // Refuses a key of another certificate.
  static Result<Credentials> Read(const CertificateFiles& files, const std::string& password);

  // The chain, as far as `ca_store` has it, where the file has none: clients may not know those
  // who stand between the certificate and the root.
  void FindChain(x509_store_st* ca_store);

  enum class Match { kExact, kWildcard };
  bool IsFor(const std::string& host, Match match) const;
  // Whether it is for a name that the other is for, too: they may have keys of different kinds.
  bool SharesNameWith(const Credentials& other) const;
  // Nothing, or why clients will not accept it today: it or who signed it is out of its time.
  Status CheckTimes() const;
  // Fails if clients will reject the certificate because it is not meant for a server.
  Status CheckServerPurpose() const;
  // Verifies the chain as another node would, both as a server's and as a client's.
  Status VerifyForPeers(x509_store_st* ca_store) const;
  bool operator==(const Credentials& other) const;

  // `beside`: what the context has for other kinds of keys.
  Status GiveTo(ssl_ctx_st* context, bool beside = false) const;
  // False: there is one with a key of this kind already.
  bool GiveTo(ssl_st* session) const;
  // "CN = localhost, valid until Dec 24 03:00:00 2027 GMT"
  std::string Text() const;
  std::string CommonName() const { return CommonNameOf(leaf_.get()); }

 private:
  Certificate leaf_;
  std::vector<Certificate> chain_;
  Key key_;
  std::string file_;
};

// Nothing, or why a certificate is of no use today.
Status CheckTime(const Certificate& certificate, const std::string& file);
std::string SubjectText(const Certificate& certificate);

}  // namespace holdfast::server::tls
