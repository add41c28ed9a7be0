#include "engine/persistence/disk/row_evictor.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <map>
#include <utility>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "snapshot/rocks/eviction_step.h"

namespace holdfast {
namespace {

// The next range has waited longest, so it has more than its share of the keys below a threshold.
constexpr double kWeightOfTiesInRows = 1.5;
// Each step divides the new tables among all ranges. Smaller steps would do that more often, and
// the small tables would have to be merged more often. The unit of both numbers is a range.
constexpr uint64_t kMostTakenRanges = 2;
constexpr uint64_t kMostDeletedRanges = 2;
// A tier with fewer ranges is divided before its first pass. That frees nothing, and takes long.
constexpr size_t kLeastPlannedRanges = 12;

// The keys are the spaces, in the order of their rows.
std::map<keyspace::SpaceId, int> DatabasesBySpace(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(keyspace.shards().front());
  std::map<keyspace::SpaceId, int> databases;
  for (int database = 0; database < keyspace.databases(); ++database)
    databases.emplace(keyspace.space(database), database);
  return databases;
}

// Returns the size of the ranges that end after `from`, and not after `end`.
uint64_t BytesOfRangesIn(const std::vector<snapshot::RangeCleaner::RowRange>& ranges,
                         snapshot::RowPosition from, std::optional<snapshot::RowPosition> end) {
  uint64_t bytes = 0;
  for (const snapshot::RangeCleaner::RowRange& range : ranges) {
    if (range.end ? *range.end > from && (!end || *range.end <= *end) : !end) bytes += range.bytes;
  }
  return bytes;
}

}  // namespace

Result<RowEvictor::Outcome> RowEvictor::Step(DiskCandidates& candidates,
                                             const std::optional<EvictionThreshold>& threshold,
                                             const StepHooks& hooks) {
  const uint64_t range_bytes = hooks.cleaner.range_bytes;
  if (pass_.empty() && cleaner_.RowRanges(range_bytes).size() < kLeastPlannedRanges)
    HF_TRY_STATUS(cleaner_.DrainRows(hooks.cleaner));
  const std::vector<snapshot::RangeCleaner::RowRange> ranges = cleaner_.RowRanges(range_bytes);
  if (next_ == pass_.size()) PlanPass(ranges);
  std::optional<Deletion> deletion;
  if (threshold) deletion.emplace(Deletion{candidates, *threshold, hooks});
  Outcome outcome;
  std::vector<Interval> taken;
  while (next_ < pass_.size() && outcome.taken_bytes < kMostTakenRanges * range_bytes &&
         (!deletion || deletion->bytes < range_bytes)) {
    Interval& next = pass_[next_];
    const Position end =
        deletion ? HF_TRY(DeleteBetween(next.from, next.end, *deletion)) : next.end;
    taken.push_back({next.from, end});
    outcome.taken_bytes += BytesOfRangesIn(ranges, next.from, end);
    if (end && end != next.end) {
      next.from = *end;
      break;
    }
    ++next_;
  }
  outcome.taken_share = static_cast<double>(outcome.taken_bytes + 1) /
                        static_cast<double>(BytesOfRangesIn(ranges, {}, std::nullopt) + 1);
  outcome.ends_pass = next_ == pass_.size();
  if (deletion && deletion->keys > 0) HF_TRY_STATUS(hooks.land_deletions());
  HF_TRY_STATUS(cleaner_.DrainRows(hooks.cleaner));
  for (const auto& [from, end] : taken)
    outcome.freed_bytes += HF_TRY(cleaner_.MergeRows(from, end, hooks.cleaner));
  if (outcome.ends_pass) cleaner_.EndRows();
  if (!deletion) return outcome;
  outcome.deleted_keys = deletion->keys;
  outcome.value_ids = std::move(deletion->value_ids);
  outcome.freed_bytes = std::max(outcome.freed_bytes, deletion->bytes);
  return outcome;
}

// The keys of a database or of a hash tag lie together. The first pass therefore jumps about, so
// that none of them loses keys long before the others. Later passes keep that order, and each range
// thus waits equally long.
void RowEvictor::PlanPass(const std::vector<snapshot::RangeCleaner::RowRange>& ranges) {
  constexpr double kGoldenSection = 0.618034;
  constexpr uint64_t kOffsets = 1024;
  double jump = static_cast<double>(random_.Below(kOffsets)) / kOffsets;
  std::multimap<double, Interval> by_rank;
  snapshot::RowPosition from;
  for (const snapshot::RangeCleaner::RowRange& range : ranges) {
    const auto previous = std::ranges::find_if(pass_, [from](const Interval& interval) {
      return interval.from <= from && (!interval.end || from < *interval.end);
    });
    jump = std::fmod(jump + kGoldenSection, 1);
    by_rank.emplace(static_cast<double>(previous - pass_.begin()) + jump,
                    Interval{from, range.end});
    from = range.end.value_or(from);
  }
  pass_.clear();
  for (const auto& [rank, interval] : by_rank) pass_.push_back(interval);
  next_ = 0;
  cleaner_.BeginRows();
}

// Returns where it has stopped. That is before `end` if large keys have freed much more than their
// rows take, or if no key can be deleted now.
Result<RowEvictor::Position> RowEvictor::DeleteBetween(snapshot::RowPosition from, Position end,
                                                       Deletion& deletion) {
  const auto take = [&](DiskCandidates::Key key) {
    if (deletion.threshold.Chooses(key, kWeightOfTiesInRows) &&
        !snapshot::EvictionStep::IsInPieceTables(tier_, key.value_id))
      deletion.chosen.push_back(std::move(key));
  };
  const auto go_on = [&](size_t) -> Result<bool> {
    HF_TRY_STATUS(DeleteChosen(deletion));
    return !deletion.candidates.has_given_up();
  };
  const DiskCandidates::Visitor visitor{.take = take, .go_on = go_on};
  const uint64_t most_bytes = kMostDeletedRanges * deletion.hooks.cleaner.range_bytes;
  const memtable::KeyOrder width = memtable::kOrderEnd / keyspace_.shards().size();
  for (const auto& [space, database] : DatabasesBySpace(keyspace_)) {
    if (space < from.space || (end && space > end->space)) continue;
    const memtable::KeyOrder last = end && space == end->space ? end->order : memtable::kOrderEnd;
    for (memtable::KeyOrder order = space == from.space ? from.order : 0; order < last;) {
      if (deletion.bytes >= most_bytes || deletion.candidates.has_given_up())
        return snapshot::RowPosition{space, order};
      const memtable::KeyOrder next = std::min(order - order % width + width, last);
      HF_TRY(deletion.candidates.List(database, order, next, visitor));
      order = next;
    }
  }
  return end;
}

// A deleted key takes memory until its deletion has landed.
Status RowEvictor::DeleteChosen(Deletion& deletion) {
  constexpr uint64_t kDeletionsPerLanding = 4096;
  HF_TRY_STATUS(deletion.hooks.cleaner.after_job());
  if (deletion.chosen.empty()) return {};
  uint64_t rows = 0;
  deletion.candidates.Delete(deletion.chosen, [&](const DiskCandidates::Key& key) {
    ++deletion.keys;
    deletion.bytes += key.bytes;
    if (key.value_id == 0) {
      ++rows;
    } else {
      deletion.value_ids.push_back(key.value_id);
    }
    return true;
  });
  deletion.chosen.clear();
  snapshot::EvictionStep::NoteDeletedRows(tier_, rows);
  if (deletion.keys - deletion.landed_keys < kDeletionsPerLanding) return {};
  deletion.landed_keys = deletion.keys;
  return deletion.hooks.land_deletions();
}

}  // namespace holdfast
