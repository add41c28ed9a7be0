// Tells whether any key of a store is cold. While none is, the answer costs one atomic load.
//
// The shards of a keyspace with a cold tier share one flag. Any thread may use it, and no function
// fails.
#pragma once

#include <atomic>
#include <cstddef>

namespace holdfast::keyspace {

class Keyspace;

class ColdKeyFlag {
 public:
  // Whoever makes a key cold calls this while holding the lock of the key's shard.
  void Raise() {
    if (!raised_.load(std::memory_order_relaxed)) raised_.store(true, std::memory_order_relaxed);
  }

  // The caller must hold no lock of a shard.
  static bool AnyKeyIsCold(Keyspace& keyspace);

 private:
  bool FindColdShard(Keyspace& keyspace);

  std::atomic<bool> raised_{false};
  std::atomic<size_t> last_found_{0};  // the shard that had a cold key at the last search
};

}  // namespace holdfast::keyspace
