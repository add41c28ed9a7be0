#include "server/net/tls_handshakes.h"

#include <atomic>
#include <cstddef>

#include "engine/acl/sessions.h"
#include "holdfast/check.h"
#include "server/net/protected_mode.h"

namespace holdfast::server {
namespace {

constexpr size_t kMostHandshakes = 1000;  // Each takes 75 KB until its client answers.

// A certificate of the cluster gives full rights, until a preamble names a user.
void AdmitTwin(Connection& connection) {
  if (!connection.channel()->HasPeerCertificate()) {
    connection.broken = connection.closing = true;
    return;
  }
  connection.session().user = nullptr;
  connection.session().authenticated = true;
}

}  // namespace

bool TlsHandshakes::Continue(Connection& connection) {
  HF_DCHECK(connection.InHandshake());
  if (steps_left_ == 0) return false;
  --steps_left_;
  if (begun_.insert(connection.session().id).second && begun_.size() > kMostHandshakes)
    AbortOldest();
  switch (connection.channel()->Handshake()) {
    case tls::Channel::Progress::kWaits:
      return false;
    case tls::Channel::Progress::kDone:
      Forget(connection);
      Admit(connection);
      return true;
    case tls::Channel::Progress::kFailed:
      break;
  }
  ReportFailure(connection);
  connection.broken = true;
  return false;
}

// A real client answers within one round trip, so the oldest handshake is the least likely to end.
void TlsHandshakes::AbortOldest() {
  Connection* oldest = connections_.Find(*begun_.begin());
  HF_CHECK(oldest != nullptr);
  Forget(*oldest);
  oldest->broken = true;
  connections_.Touch(*oldest);
}

// A client with a certificate from a trusted CA is exempt from protected mode. The certificate may
// also decide which user the client is logged in as, if any.
void TlsHandshakes::Admit(Connection& connection) {
  tls::Channel& channel = *connection.channel();
  if (connection.addresses().twin) return AdmitTwin(connection);
  commands::Session& session = connection.session();
  session.certificate_names = channel.UserNames();
  if (session.certificate_names) acl::Begin(session, store_.core().users());
  if (channel.HasPeerCertificate() || !IsProtectedFrom(connection.addresses(), store_)) return;
  store_.statistics().rejected_connections.fetch_add(1, std::memory_order_relaxed);
  connection.output().AppendPush(kProtectedReply);
  connection.closing = true;
}

// A client that cannot connect may keep trying, so the same cause is a warning only once a minute.
void TlsHandshakes::ReportFailure(Connection& connection) {
  const std::string& why = connection.channel()->failure();
  const bool warns = !why.empty() && (why != last_failure_ || repeated_failure_.Due());
  last_failure_ = why;
  store_.core().Report(warns ? LogLevel::kWarning : LogLevel::kVerbose,
                       "Error accepting a client connection: " +
                           (why.empty() ? "the client closed the connection" : why) +
                           " (addr=" + connection.PeerAddress() + ")");
}

}  // namespace holdfast::server
