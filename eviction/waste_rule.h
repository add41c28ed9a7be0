// Decides when the allocator's waste calls for a defragmentation pass, and how much waste a running
// pass tolerates before writers have to wait. It has no clock and no lock, and one thread uses it.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::eviction {

class WasteRule {
 public:
  // With a memory limit, a pass starts at this much waste, and writers wait at twice as much. The
  // formula in engine/support/resident_size.h has room for both.
  static constexpr uint64_t StepFor(uint64_t limit) { return (uint64_t{6} << 20) + limit / 32; }

  // Records a measurement.
  void NoteWaste(uint64_t wasted_bytes) {
    wasted_bytes_ = wasted_bytes;
    fixed_bytes_ = std::min(fixed_bytes_, wasted_bytes);
  }
  // A pass has ended and the waste was measured again. If it emptied much less than the waste that
  // starts a pass, the rest is not the keys' doing, or belongs to values that are in use.
  void NotePass(uint64_t emptied_bytes, uint64_t step) {
    if (emptied_bytes <= step / 4) fixed_bytes_ = wasted_bytes_;
  }

  // This leaves out the waste that the last passes could not remove, unless it is to be `retried`.
  uint64_t RemovableBytes(bool retried) const {
    return wasted_bytes_ - (retried ? 0 : fixed_bytes_);
  }
  // Waste is harmless while it fits under the limit together with the data.
  bool ThreatensLimit(uint64_t used, uint64_t limit, bool retried) const {
    return RemovableBytes(retried) > StepFor(limit) && used + wasted_bytes_ > limit;
  }
  // Returns the waste that counts as used memory when a pass has done `progress` (from 0 to 1) of
  // its work. The tolerance grows with the progress, so writers are slowed instead of stopped.
  // It is lower while work such as a replay is allowed to exceed the limit.
  uint64_t ExcessBytes(uint64_t used, uint64_t limit, double progress) const {
    const uint64_t step = StepFor(limit);
    const auto earned = static_cast<uint64_t>(static_cast<double>(step) * std::min(progress, 1.0));
    const uint64_t tolerated = earned + step - std::min(step, used - std::min(used, limit));
    return RemovableBytes(false) - std::min(RemovableBytes(false), tolerated);
  }

 private:
  uint64_t wasted_bytes_ = 0;
  uint64_t fixed_bytes_ = 0;
};

}  // namespace holdfast::eviction
