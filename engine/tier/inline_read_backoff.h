// Decides whether a thread that asks for cold keys or pages should first try to read them itself. A
// try that mostly misses the page cache, or that is slow, is wasted. After each such try twice as
// many are skipped, so a file system that cannot read without waiting is seldom asked.
//
// ColdReads owns it. Any thread may call it, and an update that is lost in a race does no harm.
#pragma once

#include <algorithm>
#include <atomic>

namespace holdfast {

class InlineReadBackoff {
 public:
  static constexpr int kMostSkipped = 255;

  bool TakeTurn() {
    const int left = to_skip_.load(std::memory_order_relaxed);
    if (left > 0) to_skip_.store(left - 1, std::memory_order_relaxed);
    return left == 0;
  }
  void NoteWasted() {
    const int penalty = std::min(2 * penalty_.load(std::memory_order_relaxed) + 1, kMostSkipped);
    penalty_.store(penalty, std::memory_order_relaxed);
    to_skip_.store(penalty, std::memory_order_relaxed);
  }
  void NoteQuick() {
    const int penalty = penalty_.load(std::memory_order_relaxed);
    if (penalty > 0) penalty_.store(penalty / 2, std::memory_order_relaxed);
  }

 private:
  std::atomic<int> penalty_{0};
  std::atomic<int> to_skip_{0};
};

}  // namespace holdfast
