#include "engine/session/client_state.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>

#include "engine/pubsub/subscriber.h"
#include "engine/session/tracking.h"

namespace holdfast::commands {
namespace {

// Redis's letters.
std::string Flags(const Session& session) {
  const SharedSessionState& shared = session.shared;
  std::string flags;
  if (shared.monitor.load(std::memory_order_relaxed)) flags += 'O';
  if (shared.IsReplica()) flags += 'S';
  if (shared.peer_role.load(std::memory_order_relaxed) == PeerRole::kPrimary) flags += 'M';
  if (pubsub::Hears(session.subscriber)) flags += 'P';
  if (shared.transaction_length.load(std::memory_order_relaxed) != UINT32_MAX) flags += 'x';
  if (shared.blocked.load(std::memory_order_relaxed)) flags += 'b';
  const uint8_t tracking = TrackingFlags(session);
  if (tracking & kTracks) flags += 't';
  if (tracking & kBrokenRedirect) flags += 'R';
  if (tracking & kBroadcast) flags += 'B';
  if (session.watch_mark.changed.load(std::memory_order_relaxed)) flags += 'd';
  if (shared.Leaves()) flags += 'A';
  if (session.connection != nullptr && session.connection->UnixSocket()) flags += 'U';
  if (shared.no_evict.load(std::memory_order_relaxed)) flags += 'e';
  if (shared.no_touch.load(std::memory_order_relaxed)) flags += 'T';
  return flags.empty() ? "N" : flags;
}

struct Buffers {
  uint64_t query = 0;
  uint64_t query_free = 0;
  uint64_t output = 0;
};

Buffers BuffersOf(const Session& session) {
  if (session.connection == nullptr) return {};
  return {session.connection->QueryBufferBytes(), session.connection->QueryBufferFreeBytes(),
          session.connection->OutputBytes()};
}

size_t Hears(const Session& session, pubsub::Kind kind) {
  return session.subscriber == nullptr ? 0 : session.subscriber->count(kind);
}

int64_t SecondsSince(int64_t then_ms, int64_t now_ms) {
  return std::max<int64_t>(0, (now_ms - then_ms) / 1000);
}

}  // namespace

void SetClientName(Session& session, std::string_view name) {
  const std::lock_guard lock(session.shared.mutex);
  session.shared.name = name;
}

int64_t RedirectOf(const Session& session) {
  const SharedSessionState& shared = session.shared;
  if (!(TrackingFlags(session) & kTracks)) return -1;
  return static_cast<int64_t>(shared.redirect.load(std::memory_order_relaxed));
}

std::string PeerAddress(const Session& session) {
  return session.connection == nullptr ? session.peer_address : session.connection->PeerAddress();
}

std::string LocalAddress(const Session& session) {
  return session.connection == nullptr ? std::string() : session.connection->LocalAddress();
}

bool IsLocal(const Session& session) {
  if (session.connection == nullptr || session.connection->UnixSocket()) return true;
  if (session.connection->FileDescriptor() < 0) return true;  // An embedded stream has no socket.
  const std::string address = session.connection->PeerAddress();
  return address.starts_with("127.") || address.starts_with("[::1]") || address.starts_with("::1");
}

uint64_t MemoryOf(const Session& session) {
  const SharedSessionState& shared = session.shared;
  const Buffers buffers = BuffersOf(session);
  return sizeof(Session) + buffers.query + buffers.query_free + buffers.output +
         shared.argument_bytes.load(std::memory_order_relaxed) +
         shared.queued_bytes.load(std::memory_order_relaxed) +
         shared.watch_bytes.load(std::memory_order_relaxed) +
         shared.prefix_bytes.load(std::memory_order_relaxed) +
         (session.subscriber == nullptr ? 0 : session.subscriber->bytes());
}

std::string ClientLine(Session& session, int64_t now_ms) {
  const SharedSessionState& shared = session.shared;
  const Buffers buffers = BuffersOf(session);
  const uint32_t queued = shared.transaction_length.load(std::memory_order_relaxed);
  const uint64_t argument_bytes = shared.argument_bytes.load(std::memory_order_relaxed);
  const uint64_t queued_bytes = shared.queued_bytes.load(std::memory_order_relaxed);
  const CommandEntry* last = shared.last_command.load(std::memory_order_relaxed);
  const uint64_t listed = buffers.output - std::min(buffers.output, kFirstBufferBytes);
  const std::lock_guard lock(session.shared.mutex);
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} watch={} qbuf={} qbuf-free={} argv-mem={} multi-mem={} rbs=0 rbp=0 obl={} "
      "oll={} omem={} tot-mem={} events={} cmd={} user={} redir={} resp={} lib-name={} lib-ver={}",
      session.id, PeerAddress(session), LocalAddress(session),
      session.connection == nullptr ? -1 : session.connection->FileDescriptor(), shared.name,
      SecondsSince(session.created_ms, now_ms),
      SecondsSince(shared.last_interaction_ms.load(std::memory_order_relaxed), now_ms),
      Flags(session), shared.database.load(std::memory_order_relaxed),
      Hears(session, pubsub::Kind::kChannel), Hears(session, pubsub::Kind::kPattern),
      Hears(session, pubsub::Kind::kShardChannel),
      queued == UINT32_MAX ? -1 : static_cast<int64_t>(queued),
      shared.watch_count.load(std::memory_order_relaxed), buffers.query, buffers.query_free,
      argument_bytes, queued_bytes, std::min(buffers.output, kFirstBufferBytes), listed > 0 ? 1 : 0,
      listed, MemoryOf(session), buffers.output > 0 ? "rw" : "r",
      last == nullptr ? "NULL" : last->spec->name, shared.user, RedirectOf(session),
      shared.protocol.load(std::memory_order_relaxed), shared.lib_name, shared.lib_version);
}

}  // namespace holdfast::commands
