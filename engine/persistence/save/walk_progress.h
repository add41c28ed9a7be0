// Tells a ProgressMeter how many keys a walk of the keyspace has passed. It counts the keys that
// were in memory at the snapshot point, and advances by one shard at a time.
//
// The snapshot or rewrite owns it, and only the walking thread uses it. It cannot fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace holdfast {

namespace keyspace {
class Keyspace;
}

class ProgressMeter;

class WalkProgress {
 public:
  WalkProgress(keyspace::Keyspace& keyspace, ProgressMeter& meter)
      : keyspace_(keyspace), meter_(meter) {}

  // Call this under the global lock, when the walk begins.
  void CountKeys();
  // Call this after each step of the walk, without a lock.
  void Update();

 private:
  keyspace::Keyspace& keyspace_;
  ProgressMeter& meter_;
  std::vector<uint64_t> keys_by_shard_;
  size_t finished_shards_ = 0;
  uint64_t passed_keys_ = 0;
};

}  // namespace holdfast
