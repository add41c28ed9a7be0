#include "aof/write/log_room.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr uint64_t kReservePart = 16;  // of the log: who has much must delete much
constexpr uint64_t kFreePart = 4;      // of what a small disk has for the log, zeros included
constexpr uint64_t kUnknown = uint64_t{1} << 60;  // a disk that does not tell: no sum overflows

void RaiseTo(std::atomic<uint64_t>& figure, uint64_t value) {
  uint64_t known = figure.load(std::memory_order_relaxed);
  while (known < value && !figure.compare_exchange_weak(known, value, std::memory_order_relaxed)) {
  }
}

}  // namespace

LogRoom::LogRoom(uint64_t most_retained, uint64_t most_reserve)
    : most_reserve_(std::max(most_reserve, kLeastReserve)),
      reserve_(kLeastReserve),
      goal_(Least()) {
  SetMostRetained(most_retained);
  HF_CHECK(goal_.load() <= most_ahead());
}

void LogRoom::SetMostRetained(uint64_t most_retained) {
  most_ahead_.store(std::max(most_retained + 2 * most_reserve_, 2 * kLeastReserve),
                    std::memory_order_relaxed);
}

void LogRoom::NoteWritten(uint64_t file_bytes, uint64_t retained, uint64_t log_bytes) {
  const uint64_t reserve = std::clamp(log_bytes / kReservePart, kLeastReserve, most_reserve_);
  reserve_.store(reserve, std::memory_order_relaxed);
  RaiseTo(peak_, retained);
  const uint64_t follows = std::max(file_bytes, 2 * peak_.load(std::memory_order_relaxed));
  goal_.store(std::min(reserve + std::max(follows, kSmallestRoom), most_ahead()),
              std::memory_order_relaxed);
}

void LogRoom::NoteRotation(uint64_t retained) {
  peak_.store(std::max(peak_.load(std::memory_order_relaxed) / 2, retained),
              std::memory_order_relaxed);
}

uint64_t LogRoom::Growth() const {
  const uint64_t free = std::min(free_.load(std::memory_order_relaxed), kUnknown);
  return free - std::min(free, Least() + kForSnapshots);
}

// The reserve itself may take the last of the disk: after a start there are no zeros yet. Who waits
// for a place gets room as well for what others write before, and for what is retained then: or it
// might never find one.
uint64_t LogRoom::Target(uint64_t ahead) const {
  const uint64_t free = free_.load(std::memory_order_relaxed);
  const uint64_t all = ahead + std::min(free, most_ahead());
  const uint64_t most = ahead + Growth();
  uint64_t wanted = wanted_.load(std::memory_order_relaxed);
  if (wanted != 0) wanted += 2 * peak_.load(std::memory_order_relaxed);
  uint64_t fair = std::min(goal_.load(std::memory_order_relaxed), most / kFreePart);
  if (!Scarce()) fair = std::min(fair, bound_.load(std::memory_order_relaxed));
  const uint64_t floor = std::min(std::max(reserve(), WantedForDeletions()), all);
  return std::max(std::min(std::max({Least(), wanted, fair}), most), floor);
}

void LogRoom::NoteFilled(uint64_t target, bool failed) {
  wanted_.store(0, std::memory_order_relaxed);
  for_deletions_.store(0, std::memory_order_relaxed);
  low_mark_.store(target / 4 * 3, std::memory_order_relaxed);
  // A large frame may have raised the reserve since the target was computed. A target that is too
  // low therefore means a full disk only if the disk has no room for more.
  const uint64_t least = Least();
  exhausted_.store(failed || (target < least && Growth() < least), std::memory_order_relaxed);
}

Place LogRoom::PlaceFor(uint64_t bytes, bool frees, uint64_t ahead, uint64_t retained) const {
  const uint64_t needed = Needed(bytes, frees);
  if (retained + needed <= ahead) return Place::kThere;
  uint64_t most = exhausted() ? ahead : ahead + Growth();
  // After a start the reserve is still to be filled.
  const uint64_t free = std::min(free_.load(std::memory_order_relaxed), most_ahead());
  if (frees && !exhausted()) most = std::max(most, std::min(reserve(), ahead + free));
  if (frees && needed <= most_ahead())
    most = std::max(most, ahead + borrowable_.load(std::memory_order_relaxed));
  return needed <= most ? Place::kSoon : Place::kNone;
}

void LogRoom::Want(uint64_t bytes, bool frees) {
  RaiseTo(wanted_, Needed(bytes, frees));
  if (frees && borrowable_.load(std::memory_order_relaxed) > 0)
    RaiseTo(for_deletions_, Needed(bytes, frees) + kLeastReserve);
}

}  // namespace holdfast::aof
