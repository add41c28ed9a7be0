// Keeps long strings in memory while a replay is changing them. If one were evicted between two
// commands, each would read and write all of it. Collections need no pin, as they move page by
// page.
//
// A value stays pinned until other commands have brought a quarter of `maxmemory` since its last
// use. The pinned values together, apart from the largest, take at most half of `maxmemory`.
//
// The Execution owns it, and all replay workers share it. Its mutex may be taken under a shard's
// lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"

namespace holdfast {

class ReplayPins {
 public:
  explicit ReplayPins(keyspace::Keyspace& keyspace) : keyspace_(keyspace) {}

  // A command has used the key, which is pinned if it is large. Its shard's lock is held.
  void NoteUse(const keyspace::KeyHandle& key);
  // A command of this size has run. Unpins what is no longer in use. No shard's lock is held.
  void Advance(uint64_t command_bytes);
  // The replay has ended. No shard's lock is held.
  void Clear();
  uint64_t pinned_bytes() const { return pinned_bytes_.load(std::memory_order_relaxed); }

 private:
  struct Pinned {
    keyspace::SpaceId space = 0;
    uint64_t hash = 0;
    uint64_t bytes = 0;
    uint64_t used_at = 0;  // by clock_bytes_
    std::shared_ptr<keyspace::LoadSet> pin;
  };
  bool OldestMustGo() const;

  keyspace::Keyspace& keyspace_;
  std::atomic<uint64_t> pinned_bytes_{0};  // changed under the mutex
  std::mutex mutex_;                       // guards the members below
  std::list<Pinned> pinned_;               // the most recently used first
  uint64_t clock_bytes_ = 0;
};

}  // namespace holdfast
