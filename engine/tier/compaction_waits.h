// Decides how long a write to the cold tier waits while compactions are behind. Writers wait for
// these writes, so the waits start short and grow, which slows writers instead of stopping them.
//
// A nearly full disk may have space for these writes but not for a compaction. After two seconds of
// waiting in vain, some writes therefore skip the wait, twice as many each time.
//
// This is a plain value, which belongs to the thread that writes to the tier.
#pragma once

#include <algorithm>
#include <chrono>

namespace holdfast {

class CompactionWaits {
 public:
  using Time = std::chrono::milliseconds;

  // Each wait is longer than the one before by `step`.
  explicit CompactionWaits(Time step) : step_(step) {}

  // Compactions are behind. Returns the longest time that this landing should wait for them.
  Time Next() {
    if (unwaited_ > 0) {
      --unwaited_;
      return Time(0);
    }
    last_ = granted_ > 0 ? kPatience : std::min(last_ + step_, kPatience - spent_);
    return last_;
  }
  // That time has passed, and they are still behind.
  void WaitedInVain() {
    spent_ = std::min(spent_ + last_, kPatience);
    if (spent_ == kPatience)
      unwaited_ = granted_ = std::clamp(2 * granted_, kFirstUnwaited, kMostUnwaited);
  }
  // A landing has found that they keep up.
  void CaughtUp() {
    last_ = spent_ = Time(0);
    granted_ = unwaited_ = 0;
  }

 private:
  static constexpr Time kPatience{2000};
  static constexpr int kFirstUnwaited = 8;
  static constexpr int kMostUnwaited = 256;

  const Time step_;
  Time last_{0};
  Time spent_{0};     // This much time has been spent waiting without success.
  int granted_ = 0;   // So many landings were last allowed to skip their wait.
  int unwaited_ = 0;  // So many of them are left.
};

}  // namespace holdfast
