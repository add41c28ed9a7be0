// Decides whether the search for long values without a key has work. A value can lose its last key
// or holder only through a change of the tier or of the holds. After each such change the search
// goes once round all values, and then it rests, so that an idle store reads nothing.
//
// The ColdTier owns it, and its housekeeping thread uses it. Nothing here fails.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace holdfast {

class ValueSweepSchedule {
 public:
  // Figures of which at least one changes whenever a value may have become garbage.
  using State = std::array<uint64_t, 4>;
  static constexpr uint64_t kValuesPerSecond = 64;
  static constexpr uint64_t kMostSavedValues = 4096;

  // Call it once a second. Returns true if the store has changed since the last call.
  bool Look(const State& state) {
    saved_values_ = std::min(saved_values_ + kValuesPerSecond, kMostSavedValues);
    if (std::exchange(state_, state) == state) return false;
    last_id_ = next_id_;
    wrapped_ = false;
    resting_ = false;
    return true;
  }
  bool resting() const { return resting_; }
  uint64_t next_id() const { return next_id_; }

  // The search has reached this value id, or the end if it is 0.
  void Advance(uint64_t next_id) {
    next_id_ = next_id;
    resting_ = next_id == 0 ? wrapped_ || last_id_ == 0 : wrapped_ && next_id >= last_id_;
    wrapped_ = wrapped_ || next_id == 0;
  }

  // An unchanged store may check more values at once, to finish its round early. The allowance
  // grows slowly, so that a large store with rare changes does not read all the time.
  bool TakeSavedValues(uint64_t values) {
    if (saved_values_ < values) return false;
    saved_values_ -= values;
    return true;
  }

 private:
  State state_{};
  uint64_t next_id_ = 0;
  uint64_t last_id_ = 0;  // The round ends here, after it has passed the end.
  bool wrapped_ = false;
  bool resting_ = false;
  uint64_t saved_values_ = kMostSavedValues;
};

}  // namespace holdfast
