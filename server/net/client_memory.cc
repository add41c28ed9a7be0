#include "server/net/client_memory.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <string>
#include <utility>

#include "engine/config/config.h"
#include "engine/session/client_state.h"
#include "engine/session/clients.h"
#include "engine/store.h"

namespace holdfast::server {
namespace {

constexpr uint64_t kLeastLimit = 128 << 10;  // less, and nobody could talk to the server

}  // namespace

uint64_t ClientMemoryLimit(int64_t configured, uint64_t maxmemory) {
  uint64_t limit = configured > 0 ? static_cast<uint64_t>(configured) : 0;
  if (configured < 0) limit = maxmemory / 100 * static_cast<uint64_t>(-configured);
  const bool limited = configured > 0 || (configured < 0 && maxmemory != 0);
  return limited ? std::max(limit, kLeastLimit) : 0;
}

std::vector<uint64_t> ClientsToEvict(std::vector<ClientBytes> clients, uint64_t limit) {
  uint64_t staying = 0;
  for (const ClientBytes& client : clients) staying += client.leaving ? 0 : client.bytes;
  std::erase_if(clients, [](const ClientBytes& client) { return client.stays || client.leaving; });
  std::ranges::sort(clients, [](const ClientBytes& a, const ClientBytes& b) {
    const int size_a = std::bit_width(a.bytes);
    const int size_b = std::bit_width(b.bytes);
    if (size_a != size_b) return size_a > size_b;
    if (a.at_hand != b.at_hand) return a.at_hand;
    return a.bytes > b.bytes;
  });
  std::vector<uint64_t> leaving;
  for (const ClientBytes& client : clients) {
    if (staying <= limit) break;
    leaving.push_back(client.id);
    staying -= client.bytes;
  }
  return leaving;
}

uint64_t ClientMemory::Limit() const {
  const int64_t configured = store_.config().Integer("maxmemory-clients");
  if (configured == 0) [[likely]]
    return 0;
  const auto& budget = store_.keyspace().budget();
  return ClientMemoryLimit(configured, budget.limited() ? budget.limit() : 0);
}

bool ClientMemory::MessagesOverLimit() const {
  const int64_t unread = unread_.load(std::memory_order_relaxed);
  return unread > 0 && std::cmp_greater(unread, store_.keyspace().requests().UnreadMessageLimit());
}

// A message that several listeners share takes its memory once, so each gets a part of that.
std::vector<uint64_t> ClientMemory::SlowestListeners() const {
  std::vector<ClientBytes> listeners;
  std::vector<uint64_t> shared;
  store_.clients().ForEach([&](const commands::Session& session) {
    const uint64_t unread = session.shared.unread_bytes.load(std::memory_order_relaxed);
    if (unread == 0) return;
    shared.push_back(
        std::min(unread, session.shared.unread_shared_bytes.load(std::memory_order_relaxed)));
    listeners.push_back(
        {.id = session.id, .bytes = unread - shared.back(), .leaving = session.shared.Leaves()});
  });
  const uint64_t all_shared = std::accumulate(shared.begin(), shared.end(), uint64_t{1});
  const double part =
      static_cast<double>(std::min(all_shared, store_.core().pubsub().SharedBytes())) /
      static_cast<double>(all_shared);
  for (size_t i = 0; i < listeners.size(); ++i)
    listeners[i].bytes += static_cast<uint64_t>(static_cast<double>(shared[i]) * part);
  return ClientsToEvict(std::move(listeners), store_.keyspace().requests().UnreadMessageLimit());
}

std::vector<uint64_t> ClientMemory::LargestClients(
    const std::function<bool(uint64_t id)>& at_hand) const {
  std::vector<ClientBytes> clients;
  store_.clients().ForEach([&](const commands::Session& session) {
    // An embedded session has no connection, or one without a socket.
    if (session.connection == nullptr || session.connection->FileDescriptor() < 0) return;
    clients.push_back({.id = session.id,
                       .bytes = commands::MemoryOf(session),
                       .stays = session.shared.no_evict.load(std::memory_order_relaxed),
                       .leaving = session.shared.Leaves(),
                       .at_hand = at_hand(session.id)});
  });
  const uint64_t limit = Limit();
  return ClientsToEvict(std::move(clients), limit != 0 ? limit : UINT64_MAX);
}

void ClientMemory::Evict(const std::function<bool(uint64_t id)>& at_hand,
                         const std::function<void(uint64_t id)>& disconnect) {
  const bool of_messages = !BuffersOverLimit();
  for (const uint64_t id : of_messages ? SlowestListeners() : LargestClients(at_hand)) {
    std::string line;  // empty: another thread came first
    store_.clients().Visit(id, [&](commands::Session& session) {
      if (!commands::Clients::LetGo(session)) return;
      line = commands::ClientLine(session, store_.clock().MonotonicMs());
      if (!at_hand(id)) session.connection->Close(false);
    });
    if (line.empty()) continue;
    logger_.Write(LogLevel::kNotice,
                  (of_messages ? "Evicting a client that does not read its messages: "
                               : "Evicting client: ") +
                      line);
    store_.statistics().evicted_clients.fetch_add(1, std::memory_order_relaxed);
    if (at_hand(id)) disconnect(id);
  }
}

}  // namespace holdfast::server
