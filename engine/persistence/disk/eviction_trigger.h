// Decides whether the steps of a full cache delete live keys. They do while the live data exceeds a
// bound. Just below that bound they copy the most for what they free, and short TTLs can hold a
// cache there for good. Such a cache therefore goes on deleting a little further.
//
// This is a plain value of the thread that runs the steps.
#pragma once

#include <cstdint>

namespace holdfast {

class EvictionTrigger {
 public:
  // Call it before each step. It returns true if the step may delete live keys.
  bool Update(uint64_t live_bytes, uint64_t bound_bytes) {
    // The bound varies a little with the store's other files, and by more if the limit is raised.
    const bool goes_on = steps_left_ > 0 && live_bytes > bound_bytes - bound_bytes / 8 &&
                         bound_bytes - bound_bytes / 32 < passed_bound_bytes_;
    if (steps_left_ > 0) --steps_left_;
    if (live_bytes > bound_bytes) {
      passed_bound_bytes_ = bound_bytes;
      return true;
    }
    if (!goes_on) passed_bound_bytes_ = 0;
    return goes_on;
  }
  // A step has taken tables whose strings had mostly expired.
  void NoteExpiredTables() { steps_left_ = kStepsAfterExpiredTables; }

 private:
  static constexpr int kStepsAfterExpiredTables = 32;

  uint64_t passed_bound_bytes_ = 0;  // It is 0 while no keys are deleted.
  int steps_left_ = 0;
};

}  // namespace holdfast
