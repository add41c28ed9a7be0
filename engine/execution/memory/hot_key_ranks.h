// The form in which one store tells another which keys are hot (formats.md, "Messages"). Both
// stores must have the same hash key. These are values, which any thread may use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace holdfast {

struct HotKeyRanks {
  static constexpr size_t kMostKeys = 4096;

  // A key is named by its memtable::KeyOrder, and has a rank of eviction/access_rank.h.
  static constexpr uint64_t Pack(uint64_t order, uint8_t rank) { return order << 8 | rank; }
  static constexpr uint64_t OrderIn(uint64_t key) { return key >> 8; }
  static constexpr uint8_t RankIn(uint64_t key) { return static_cast<uint8_t>(key); }

  uint32_t database = 0;
  std::vector<uint64_t> keys = {};
};

}  // namespace holdfast
