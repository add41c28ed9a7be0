// Decides how often the pieces are swept and cleaned, and when the store counts as idle. It counts
// rounds instead of time, so a process that was suspended is not taken for idle.
//
// This is a plain value of the thread that runs the rounds.
#pragma once

#include <chrono>
#include <cstdint>

namespace holdfast::snapshot {

class PiecePace {
 public:
  static constexpr std::chrono::milliseconds kShortPause{100};
  static constexpr std::chrono::milliseconds kLongPause{1000};
  static constexpr uint64_t kBusyBytes = uint64_t{256} << 10;
  static constexpr int kRoundsUntilIdle = 3;

  // A round begins, and so many bytes of pieces have landed since the start.
  void Begin(uint64_t landed_bytes) {
    if (landed_bytes - landed_bytes_ >= kBusyBytes) {
      landed_bytes_ = landed_bytes;
      quiet_rounds_ = 0;
      short_pauses_ = kShortPausesAfterLandings;
    } else if (paused_long_) {
      landed_bytes_ = landed_bytes;
      if (!idle()) ++quiet_rounds_;
    }
  }
  bool idle() const { return quiet_rounds_ == kRoundsUntilIdle; }
  // Returns the pause after the round.
  std::chrono::milliseconds End(bool work_is_left) {
    paused_long_ = !work_is_left && short_pauses_ == 0;
    if (work_is_left) return {};
    if (paused_long_) return kLongPause;
    --short_pauses_;
    return kShortPause;
  }

 private:
  static constexpr int kShortPausesAfterLandings = 5;

  uint64_t landed_bytes_ = 0;
  int quiet_rounds_ = 0;
  int short_pauses_ = 0;
  bool paused_long_ = false;
};

}  // namespace holdfast::snapshot
