#include "server/net/client_memory.h"

#include <algorithm>
#include <bit>
#include <string>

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

void ClientMemory::Evict(const std::function<bool(uint64_t id)>& at_hand,
                         const std::function<void(uint64_t id)>& disconnect) {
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
  if (limit == 0) return;
  for (const uint64_t id : ClientsToEvict(std::move(clients), limit)) {
    std::string line;  // empty: another thread came first
    store_.clients().Visit(id, [&](commands::Session& session) {
      if (!commands::Clients::LetGo(session)) return;
      line = commands::ClientLine(session, store_.clock().MonotonicMs());
      if (!at_hand(id)) session.connection->Close(false);
    });
    if (line.empty()) continue;
    logger_.Write(LogLevel::kNotice, "Evicting client: " + line);
    store_.statistics().evicted_clients.fetch_add(1, std::memory_order_relaxed);
    if (at_hand(id)) disconnect(id);
  }
}

}  // namespace holdfast::server
