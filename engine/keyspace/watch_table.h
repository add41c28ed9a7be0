// WATCH: which clients want to know that a key changed. One table per shard, under its lock.
// Clients are marked by each logged change of their keys, an eviction's among them, and by FLUSH
// and SWAPDB; spilling and loading never mark.
//
// For a client a key that has expired is absent, deleted or not. So whoever watched one that had
// expired already is not told when it is deleted, only when there is a key again.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/keyspace/interest.h"
#include "engine/keyspace/key_name.h"

namespace holdfast::keyspace {

// Owned by a session; lives at least as long as its watches are registered.
struct WatchMark {
  std::atomic<bool> changed{false};
};

enum class KeyLife : uint8_t {
  kAbsent,
  kExpired,  // its time has come, and nobody has deleted it yet
  kPresent,
};

class WatchTable {
 public:
  explicit WatchTable(Interest& interest) : interest_(interest) {}
  bool Empty() const { return watched_.empty(); }
  // Registering the same mark twice for a key has no effect, and returns false. `life`: what the
  // key is now.
  bool Add(int database, std::string_view key, WatchMark* mark, KeyLife life);
  void Remove(int database, std::string_view key, WatchMark* mark);
  // Another mark takes the place of one: changes mark that one from now on.
  void Replace(int database, std::string_view key, const WatchMark* mark, WatchMark* by);
  // A command changed the key.
  void Changed(int database, std::string_view key);
  // The key was deleted because it had expired, or for its memory.
  void Deleted(int database, std::string_view key);
  // FLUSHDB, SWAPDB: the database has other keys now. `life_now(key)` says what became of one.
  template <typename LifeNow>
  void ChangedDatabase(int database, const LifeNow& life_now) {
    for (auto& [name, watchers] : watched_) {
      if (name.database != database) continue;
      const KeyLife now = life_now(std::string_view(name.key));
      for (Watcher& watcher : watchers) watcher.Became(now);
    }
  }
  // The owner of the mark watches the key, and has known it as expired ever since.
  bool KnownAsExpired(int database, std::string_view key, const WatchMark* mark) const;
  // Calls `visit(key)` for each watched key of the database.
  template <typename Visit>
  void ForEachKey(int database, const Visit& visit) const {
    for (const auto& [name, watchers] : watched_) {
      if (name.database == database) visit(std::string_view(name.key));
    }
  }

 private:
  struct Watcher {
    WatchMark* mark;
    KeyLife life;  // as long as the mark is not set
    void Became(KeyLife now);
  };
  Interest& interest_;
  std::unordered_map<KeyName, std::vector<Watcher>, KeyName::Hash> watched_;
};

}  // namespace holdfast::keyspace
