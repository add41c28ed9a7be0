// Counts how many values the sweep should check for a row that names them. Nothing tells the tier
// which value a write replaces or deletes, so each such write adds some checks.
//
// The tier's database owns it. Any thread may call the functions that add checks, and one thread
// calls the others. Nothing here fails. It is private to snapshot/.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

namespace holdfast::snapshot {

class SweepDebt {
 public:
  // A pass ends before a third of the values are replaced, so about a sixth are dead and unmarked.
  void NoteNewValue() { new_urgent_.fetch_add(kChecksPerNewValue); }
  // Calls must not overlap.
  void NoteErasedRows(uint64_t rows) {
    const uint64_t excused = std::min(rows, excused_rows_.load());
    excused_rows_.fetch_sub(excused);
    new_other_.fetch_add((rows - excused) * kChecksPerErasedRow);
  }
  // So many of the next erased rows are known to leave no value behind.
  void ExcuseRows(uint64_t rows) { excused_rows_.fetch_add(rows); }
  void NoteDroppedSpace() { has_dropped_space_.store(true); }
  // Evictions check the oldest strings as new values arrive, which pays for so many of the next
  // ones. The rows that they have just erased leave no value behind.
  void NoteEviction(uint64_t new_values, uint64_t erased_rows) {
    new_credit_.store(new_values * kChecksPerNewValue);
    const uint64_t checks = new_other_.exchange(0);
    new_other_.fetch_add(checks - std::min(checks, erased_rows * kChecksPerErasedRow));
  }
  // No check is due while an eviction runs, because it frees the values of the keys it deletes.
  void SetPaused(bool paused) { is_paused_.store(paused); }
  bool is_paused() const { return is_paused_.load(); }

  // Takes over the checks that were added since the last call.
  void Update() {
    const uint64_t urgent = new_urgent_.exchange(0);
    urgent_ += urgent - std::min(urgent, credit_);
    credit_ -= std::min(urgent, credit_);
    other_ = has_dropped_space_.exchange(false) ? kAllValues : other_ + new_other_.exchange(0);
    if (const uint64_t credit = new_credit_.exchange(0); credit > 0) {
      credit_ = credit;
      urgent_ = 0;
    }
  }
  // These checks keep up with new values, so the disk fills if they fall behind.
  uint64_t urgent() const { return urgent_; }
  uint64_t total() const { return std::max(urgent_, other_); }
  // So many values were checked, or fewer if the pass `has_ended`. No debt is worth more than one
  // further pass.
  void Pay(uint64_t checks, bool has_ended) {
    const uint64_t most = has_ended ? std::exchange(checks_of_pass_, 0) : UINT64_MAX;
    if (!has_ended) checks_of_pass_ += checks;
    for (uint64_t* debt : {&urgent_, &other_})
      *debt = std::min(*debt - std::min(*debt, checks), most);
  }

 private:
  static constexpr uint64_t kChecksPerNewValue = 3;
  static constexpr uint64_t kChecksPerErasedRow = 8;
  static constexpr uint64_t kAllValues = uint64_t{1} << 60;

  std::atomic<uint64_t> new_urgent_{0};
  std::atomic<uint64_t> new_other_{0};
  std::atomic<uint64_t> new_credit_{0};
  std::atomic<uint64_t> excused_rows_{0};
  std::atomic<bool> has_dropped_space_{false};
  std::atomic<bool> is_paused_{false};
  uint64_t credit_ = 0;
  uint64_t urgent_ = 0;
  uint64_t other_ = 0;
  uint64_t checks_of_pass_ = 0;
};

}  // namespace holdfast::snapshot
