// Keeps the expiry index in proportion to the keys that expire. A key that is deleted or gets
// another time leaves its hint behind, and a removed hint leaves a tombstone. This class removes
// the former when there are twice as many hints as needed, and has the latter compacted. It decides
// by counts that are in memory, so it reads nothing while the index is in order.
//
// One thread uses it, and the tier outlives it. An error ends the sweep, and the next one begins
// after the store has changed.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class ExpirySweep {
 public:
  struct Keys {
    uint64_t all = 0;
    uint64_t expiring = 0;  // Hashes of which only fields expire are not counted here.
  };
  enum class Backlog : uint8_t { kNone, kSmall, kLarge };

  explicit ExpirySweep(LiveTier& tier);

  // Checks some thousand hints if a sweep is due. Call it once a second while there is no backlog.
  Backlog Step(const std::function<Keys()>& count_keys);
  // Call it when the deletions of many expired keys have landed. If they were a good part of all
  // keys, it flushes the spill log and has their rows and hints compacted at once.
  void CompactAfterExpiry(uint64_t expired_keys, const Keys& left);

 private:
  struct Counts {
    uint64_t bytes = 0;
    uint64_t entries = 0;  // This includes the tombstones.
    uint64_t tombstones = 0;
  };

  void Count();
  void RequestCompaction();
  bool BeginSweep(const Keys& keys);

  TierDatabase& database_;
  Counts counts_;
  std::optional<std::string> next_;  // It is set while a sweep runs.
  uint64_t kept_ = 0;
  // The last complete sweep kept so many hints more than there were keys with an expiry.
  uint64_t extra_hints_ = 0;
  std::optional<std::array<uint64_t, 4>> swept_state_;
  // The index had this size when a compaction was last requested.
  uint64_t requested_bytes_ = 0;
  uint64_t requests_ = 0;
};

}  // namespace holdfast::snapshot
