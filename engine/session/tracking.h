// Holds the options that a client has set with CLIENT TRACKING, and the clients that track all keys
// with some prefix (BCAST). The shards record which client has read which key
// (engine/keyspace/tracking_table.h), and engine/execution/state/invalidations.h notifies clients
// of changes.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::commands {

struct CommandEntry;
struct Session;

// Bits of SharedSessionState::tracking.
enum TrackingFlag : uint8_t {
  kTracks = 1,
  kBroadcast = 2,
  kOptIn = 4,
  kOptOut = 8,
  kNoLoop = 16,
  kBrokenRedirect = 32,  // the client that its messages go to has gone
};

// Prefixes of keys, each with the clients that hear of every change under it. One per store, any
// thread; its lock comes behind those of shards.
class BroadcastPrefixes {
 public:
  void Add(std::string_view prefix, uint64_t client);
  void Remove(std::string_view prefix, uint64_t client);
  // One relaxed load: nobody hears of all changes.
  bool Empty() const { return count_.load(std::memory_order_relaxed) == 0; }
  size_t count() const { return count_.load(std::memory_order_relaxed); }
  // In the order of the prefixes, under the lock: `visit(prefix, clients)`.
  template <typename Visit>
  void ForEach(const Visit& visit) {
    const std::lock_guard lock(mutex_);
    for (const auto& [prefix, clients] : prefixes_)
      visit(std::string_view(prefix), std::span<const uint64_t>(clients));
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::vector<uint64_t>, std::less<>> prefixes_;
  std::atomic<size_t> count_{0};
};

// TrackingFlag's bits, as they are now. Any thread.
uint8_t TrackingFlags(const Session& session);
// Whether the keys that the session's next command reads are to be remembered for it.
bool RemembersKeys(const Session& session);
// What CLIENT CACHING said was for the command that has run or was refused, or the transaction.
// Null: there is no such command.
void EndCaching(Session& session, const CommandEntry* ran);

}  // namespace holdfast::commands
