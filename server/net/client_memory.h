// Enforces `maxmemory-clients`, the limit on the buffers of all clients together. Above it, the
// largest clients are disconnected, as in redis-server, before keys are evicted to make space.
// The same happens to subscribers and monitors whose unread messages exceed their part of the
// request budget.
//
// The Server owns it, and any thread may call it. Nothing here can fail.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>

#include "holdfast/logger.h"
#include "server/net/flow_state.h"

namespace holdfast {
class Store;
}

namespace holdfast::server {

struct ClientBytes {
  uint64_t id = 0;
  uint64_t bytes = 0;
  bool stays = false;    // CLIENT NO-EVICT
  bool leaving = false;  // it is being disconnected already
  bool at_hand = false;  // of the thread that asks, which frees its memory at once
};

// maxmemory-clients in bytes, in redis-server's way: a percentage (below zero) is of `maxmemory`,
// and some room is always left. 0: no limit.
uint64_t ClientMemoryLimit(int64_t configured, uint64_t maxmemory);

// Whom to disconnect, so that those who stay hold at most `limit`: the largest first, and among
// those of about the same size who is at hand.
std::vector<uint64_t> ClientsToEvict(std::vector<ClientBytes> clients, uint64_t limit);

class ClientMemory {
 public:
  ClientMemory(Store& store, Logger& logger) : store_(store), logger_(logger) {}
  ClientMemory(const ClientMemory&) = delete;
  ClientMemory& operator=(const ClientMemory&) = delete;

  // Holders keep differences of up to a grain to themselves.
  static constexpr int64_t kGrain = 16 << 10;
  void Add(int64_t bytes) { used_.fetch_add(bytes, std::memory_order_relaxed); }
  bool OverLimit() const { return BuffersOverLimit() || MessagesOverLimit(); }
  // Of SharedSessionState::unread_bytes.
  void AddUnread(int64_t bytes) { unread_.fetch_add(bytes, std::memory_order_relaxed); }
  FlowTotals& flow() { return flow_; }
  // `maxmemory-clients` in bytes, or 0.
  uint64_t Limit() const;
  // Disconnects whoever has to go: with `disconnect` who is `at_hand`, a client of the calling
  // thread; the others are left to their own threads.
  void Evict(const std::function<bool(uint64_t id)>& at_hand,
             const std::function<void(uint64_t id)>& disconnect);

 private:
  bool BuffersOverLimit() const {
    const uint64_t limit = Limit();
    return limit != 0 && used_.load(std::memory_order_relaxed) > static_cast<int64_t>(limit);
  }
  bool MessagesOverLimit() const;
  std::vector<uint64_t> LargestClients(const std::function<bool(uint64_t id)>& at_hand) const;
  std::vector<uint64_t> SlowestListeners() const;

  Store& store_;
  Logger& logger_;
  std::atomic<int64_t> used_{0};
  std::atomic<int64_t> unread_{0};
  FlowTotals flow_;
};

}  // namespace holdfast::server
