// Names in the server's log a key that is too large to stay in memory. A key is named at most once
// in ten minutes, and only a few keys are named in that time.
//
// The Execution owns it. Any thread may call it, without holding a shard's lock.
#pragma once

#include <cstdint>
#include <mutex>
#include <string_view>
#include <vector>

namespace holdfast {

class Core;

class LargeKeyWarnings {
 public:
  explicit LargeKeyWarnings(Core& core) : core_(core) {}

  // Whether an entry of this size leaves too little room for the others. Limits of a few bytes only
  // serve to test a full store.
  static bool IsTooLarge(uint64_t bytes, uint64_t limit) {
    constexpr uint64_t kLeastBytes = 256 << 10;
    return bytes > limit / 2 && bytes >= kLeastBytes;
  }
  // The key was evicted: it is moved to the cold tier if `spilled`, and was deleted otherwise.
  void Warn(int database, std::string_view name, uint64_t bytes, bool spilled);

 private:
  bool IsNew(size_t hash);

  Core& core_;
  std::mutex mutex_;  // guards the members below
  int64_t period_began_ns_ = 0;
  std::vector<size_t> named_;
};

}  // namespace holdfast
