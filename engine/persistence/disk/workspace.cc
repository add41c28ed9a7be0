#include "engine/persistence/disk/workspace.h"

#include <algorithm>
#include <bit>

#include "engine/persistence/disk/disk_usage.h"

namespace holdfast {
namespace {

constexpr uint64_t kWorkspaceUnits = 40;

// A unit is 0.42% of the limit. A tiny store needs larger ones, because its files have fixed costs.
uint64_t LeastHundredUnits(uint64_t limit) {
  constexpr uint64_t kTinyLimitBytes = uint64_t{40} << 20;
  return std::max(std::min(limit, kTinyLimitBytes), PercentOf(limit, 42));
}

// The files may take a quarter more than the data that cannot be deleted, if that needs more room.
uint64_t HundredUnits(uint64_t limit, uint64_t staying_bytes) {
  if (staying_bytes >= limit) return limit;
  const uint64_t workspace =
      ExcessOver(staying_bytes + staying_bytes / 4, PercentOf(limit, Workspace::kBeginPercent));
  return std::clamp(workspace / kWorkspaceUnits * 100, LeastHundredUnits(limit), limit);
}

}  // namespace

// The margin beyond the workspace is for what the measurements miss.
uint64_t MostFileBytes(uint64_t limit) {
  return std::max(Workspace(limit, 0, 0).Mark(kWorkspaceUnits), PercentOf(limit, 103));
}

uint64_t LargestLimitWithin(uint64_t file_bytes) {
  uint64_t limit = 0;
  for (uint64_t bit = std::bit_floor(file_bytes); bit != 0; bit /= 2) {
    if (MostFileBytes(limit + bit) <= file_bytes) limit += bit;
  }
  return limit;
}

// After the limit was lowered, jobs that are sized by the limit alone would be far too many.
Workspace::Workspace(uint64_t limit, uint64_t tier_bytes, uint64_t staying_bytes)
    : limit_(limit),
      tier_bytes_(tier_bytes),
      scale_(std::max({limit, tier_bytes, uint64_t{2} << 20})),
      hundred_units_(HundredUnits(limit, staying_bytes)) {}

uint64_t Workspace::Mark(uint64_t units) const {
  return PercentOf(limit_, kBeginPercent) + PercentOf(hundred_units_, units);
}

uint64_t Workspace::Margin(uint64_t units) const {
  return PercentOf(scale_ - limit_ + hundred_units_, units);
}

// Each step has a fixed cost and takes about one table, so tables are as large as the marks allow.
uint64_t Workspace::TableBytes() const { return std::min(scale_ / 64, uint64_t{32} << 20); }

// Each range has a few small tables, so a tiny store has only half as many ranges.
uint64_t Workspace::RangeBytes() const {
  constexpr uint64_t kRangesPerLimit = 32;
  const uint64_t usual = std::min(scale_, 4 * tier_bytes_) / kRangesPerLimit;
  return std::max({usual, std::min(2 * usual, LeastHundredUnits(scale_) / 16), 2 * TableBytes()});
}

}  // namespace holdfast
