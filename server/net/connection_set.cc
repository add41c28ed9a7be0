#include "server/net/connection_set.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "engine/acl/sessions.h"
#include "engine/config/config.h"
#include "holdfast/check.h"

namespace holdfast::server {
namespace {

constexpr int64_t kMsPerSecond = 1000;
constexpr int64_t kRestMs = 2000;         // After this idle time buffers are freed, as in Redis.
constexpr int64_t kHandshakeMs = 10'000;  // A TLS handshake that stalls this long is given up.

}  // namespace

ConnectionSet::ConnectionSet(Store& store, ClientMemory& client_memory,
                             commands::ThreadStatistics& statistics, Inbox& inbox,
                             HostProgram* host)
    : store_(store),
      client_memory_(client_memory),
      inbox_(inbox),
      host_(host),
      meter_(statistics, client_memory) {}

ConnectionSet::~ConnectionSet() { HF_CHECK(by_session_id_.empty()); }

Connection& ConnectionSet::Add(int fd, ConnectionAddresses addresses,
                               std::unique_ptr<tls::Channel> channel,
                               std::unique_ptr<TunnelSocket> tunnel_socket) {
  auto owned = std::make_unique<Connection>(*this, fd, std::move(addresses), std::move(channel),
                                            std::move(tunnel_socket));
  commands::Session& session = owned->session();
  if (!owned->addresses().full_rights) acl::Begin(session, store_.core().users());
  // A twin's client may have sent CLIENT NO-EVICT. The twin learns that with its first settings.
  if (owned->addresses().twin) session.shared.no_evict.store(true, std::memory_order_relaxed);
  store_.clients().Add(session, store_.clock().MonotonicMs());
  return Attach(std::move(owned));
}

std::unique_ptr<Connection> ConnectionSet::Detach(Connection& connection) {
  auto node = by_session_id_.extract(connection.session().id);
  HF_CHECK(!node.empty());
  return std::move(node.mapped());
}

Connection& ConnectionSet::Attach(std::unique_ptr<Connection> connection) {
  connection->SetOwner(*this);
  const uint64_t id = connection->session().id;
  const auto [place, is_new] = by_session_id_.emplace(id, std::move(connection));
  HF_CHECK(is_new);
  return *place->second;
}

void ConnectionSet::Erase(Connection& connection) {
  HF_DCHECK(!connection.in_turn);
  const uint64_t id = connection.session().id;
  SetUnreadBytes(connection, 0);
  store_.clients().Remove(connection.session());
  connection.Leave();
  HF_CHECK(by_session_id_.erase(id) == 1);
}

Connection* ConnectionSet::Find(uint64_t session_id) {
  const auto found = by_session_id_.find(session_id);
  return found == by_session_id_.end() ? nullptr : found->second.get();
}

Connection* ConnectionSet::Any() {
  return by_session_id_.empty() ? nullptr : by_session_id_.begin()->second.get();
}

std::vector<Connection*> ConnectionSet::All() {
  std::vector<Connection*> all;
  for (const auto& [id, connection] : by_session_id_) all.push_back(connection.get());
  return all;
}

bool ConnectionSet::LargeOutputOverLimit(Connection& connection) const {
  if (connection.session().shared.IsReplica()) return false;  // The ChangeFeed enforces its limit.
  // A subscriber does not ask for its messages, so those that wait for a slow log do not count.
  const bool subscribed = connection.HearsOthers();
  const uint64_t unsent = subscribed ? connection.BytesHeldByClient() : connection.UnsentBytes();
  const config::OutputBufferLimit limit = store_.config().OutputLimit(
      subscribed ? config::ClientClass::kPubsub : config::ClientClass::kNormal);
  if (limit.hard_bytes != 0 && unsent > limit.hard_bytes) return true;
  if (limit.soft_bytes == 0 || unsent <= limit.soft_bytes) {
    connection.output_over_soft_since_ms = 0;
    return false;
  }
  const int64_t now_ms = store_.clock().MonotonicMs();
  if (connection.output_over_soft_since_ms == 0) connection.output_over_soft_since_ms = now_ms;
  const auto over_s = (now_ms - connection.output_over_soft_since_ms) / kMsPerSecond;
  return over_s > static_cast<int64_t>(limit.soft_seconds);
}

// A limit that the operator has set on the output must be reachable, as it is in Redis.
uint64_t ConnectionSet::ReplyWindow() const {
  const config::OutputBufferLimit limit = store_.config().OutputLimit(config::ClientClass::kNormal);
  const uint64_t chosen = std::max({limit.hard_bytes, limit.soft_bytes, client_memory_.Limit()});
  return budget().ReplyWindow() + (chosen <= budget().limit() / 4 ? chosen : 0);
}

// The message that is being sent does not count, because it may be of any length.
uint64_t ConnectionSet::UnreadBytesOf(Connection& connection) {
  const bool listens = connection.HearsOthers() ||
                       connection.session().shared.monitor.load(std::memory_order_relaxed);
  if (!listens || !connection.WantsWrite()) return 0;
  const uint64_t held = connection.BytesHeldByClient();
  return held - std::min(held, connection.output().UnsentBytesOfBlock());
}

void ConnectionSet::SetUnreadBytes(Connection& connection, uint64_t bytes) {
  commands::SharedSessionState& shared = connection.session().shared;
  shared.unread_shared_bytes.store(connection.output().SharedBytes(), std::memory_order_relaxed);
  const uint64_t before = shared.unread_bytes.exchange(bytes, std::memory_order_relaxed);
  if (bytes != before) client_memory_.AddUnread(static_cast<int64_t>(bytes - before));
}

void ConnectionSet::Evict() {
  client_memory_.Evict([this](uint64_t id) { return by_session_id_.contains(id); },
                       [this](uint64_t id) {
                         Connection& connection = *by_session_id_.at(id);
                         connection.broken = connection.closing = true;
                         connection.DropOutput();
                         Touch(connection);
                       });
}

std::vector<Connection*> ConnectionSet::Sweep() {
  HF_DCHECK(touched_.empty());
  const int64_t now_ms = store_.clock().MonotonicMs();
  const int64_t timeout_ms = store_.config().Integer("timeout") * kMsPerSecond;
  std::vector<Connection*> expired;
  for (const auto& [id, connection] : by_session_id_) {
    commands::SharedSessionState& shared = connection->session().shared;
    // Parts of a long request or reply, and published messages, count as activity too.
    if (std::exchange(connection->has_moved, false))
      shared.last_interaction_ms.store(now_ms, std::memory_order_relaxed);
    const int64_t idle_ms = now_ms - shared.last_interaction_ms.load(std::memory_order_relaxed);
    const bool listens = connection->HearsOthers() || shared.IsReplica() ||
                         shared.monitor.load(std::memory_order_relaxed);
    // The timeout of a twin is that of its client, which the client's own node enforces.
    const bool waits_for_client =
        connection->forwarding().waits_for_client || connection->output().InPartialReply();
    const bool waits = (connection->parked && !waits_for_client) ||
                       connection->flow.upload == FlowState::Upload::kWaiting ||
                       connection->flow.pause == FlowState::Pause::kAllOutput;
    const bool exempt = waits || listens || connection->forwarding().has_origin();
    const bool idle = timeout_ms > 0 && idle_ms > timeout_ms && !exempt;
    const bool stuck = connection->InHandshake() && idle_ms > kHandshakeMs;
    if (idle || stuck || OverOutputLimit(*connection)) expired.push_back(connection.get());
    if (idle_ms > kRestMs) connection->DropRoom();
  }
  return expired;
}

}  // namespace holdfast::server
