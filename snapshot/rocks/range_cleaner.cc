#include "snapshot/rocks/range_cleaner.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <set>
#include <thread>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compaction/key_ranges.h"
#include "snapshot/compaction/level_zero_merger.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

using FamilyTables = rocksdb::ColumnFamilyMetaData;

constexpr std::chrono::milliseconds kBusyTablesPause{10};

FamilyTables TablesOfFamily(const TierDatabase& database, size_t family) {
  HF_CHECK(family < kFamilies);
  FamilyTables tables;
  database.db->GetColumnFamilyMetaData(database.families[family], &tables);
  HF_CHECK(tables.levels.size() == kBottomLevel + 1);
  return tables;
}

Result<uint64_t> RoomForJob(const RangeCleaner::Hooks& hooks, uint64_t bytes) {
  HF_CHECK(hooks.range_bytes > 0);
  return hooks.room ? hooks.room(bytes) : UINT64_MAX;
}

// A compaction that began during an ingestion has kept its deletions and the rows that they
// replace, even in the bottom level.
std::function<int(const KeyRange&)> BottomUnlessMerged(const TierDatabase& database,
                                                       size_t family) {
  std::set<uint64_t> with_deletions;
  const auto tables = database.catalog->Of(static_cast<Family>(family));
  for (const TableCatalog::Table& table : tables->tables) {
    if (table.contents.deletions > 0) with_deletions.insert(table.number);
  }
  return [with_deletions](const KeyRange& range) {
    const auto is_unmerged = [&](const KeyRange::Table& table) {
      return table.level < kBottomLevel || with_deletions.contains(table.file->file_number);
    };
    return std::ranges::any_of(range.tables, is_unmerged) ? kBottomLevel : 0;
  };
}

// A merge of all tables above the bottom level writes at most so much. After FLUSHALL, that is far
// less than it reads.
uint64_t MostLiveUpperBytes(const TableCatalog::List& tables, uint64_t dead_bytes) {
  HF_CHECK(tables.bottom.bytes <= tables.all.bytes);
  return tables.all.bytes - std::max(tables.bottom.bytes, std::min(tables.all.bytes, dead_bytes));
}

// Returns at least one table, if level 0 has any. That level lists its newest table first.
std::vector<std::string> OldestNewTables(const FamilyTables& tables, uint64_t most_bytes) {
  std::vector<std::string> names;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : std::views::reverse(tables.levels[0].files)) {
    bytes += table.size;
    if (!names.empty() && bytes > most_bytes) break;
    names.push_back(table.name);
  }
  return names;
}

std::vector<std::string> FencesBetweenGroups(const FamilyTables& tables, uint64_t range_bytes) {
  std::vector<std::string> fences;
  for (RangeGroup& group : GroupsOf(RangesOf(tables), range_bytes))
    fences.push_back(std::move(group.last_key));
  if (!fences.empty()) fences.pop_back();
  return fences;
}

std::vector<std::string> TablesAboveBottom(const FamilyTables& tables) {
  std::vector<std::string> names;
  for (const rocksdb::LevelMetaData& level : tables.levels | std::views::take(kBottomLevel)) {
    for (const rocksdb::SstFileMetaData& table : level.files) names.push_back(table.name);
  }
  return names;
}

}  // namespace

RangeCleaner::Pass::Pass(LiveTier& tier, uint64_t range_bytes) : database_(*tier.database_) {
  const bool was_running = database_.compacts_piecewise.exchange(true);
  HF_CHECK(!was_running && range_bytes > 0);
  database_.level_zero_merger->SetRangeBytes(LevelZeroMerger::kPass, range_bytes);
}

RangeCleaner::Pass::~Pass() {
  database_.level_zero_merger->SetRangeBytes(LevelZeroMerger::kPass, 0);
  database_.compacts_piecewise.store(false);
}

// A small family is drained sooner, because only that removes its outdated entries. The count is
// reached only if the LevelZeroMerger finds nothing to merge.
bool RangeCleaner::HasManyNewTables(size_t family) const {
  constexpr uint64_t kMostNewTables = 18;
  const uint64_t range_bytes = database_.level_zero_merger->range_bytes();
  const auto tables = database_.catalog->Of(static_cast<Family>(family));
  const uint64_t older_bytes = tables->all.bytes - tables->newest.bytes;
  return tables->newest.bytes > std::clamp(older_bytes / 2, range_bytes / 4, range_bytes) ||
         tables->newest.tables >= kMostNewTables;
}

// Range deletions take no space, so the sizes of the levels do not show the dead long values.
std::optional<size_t> RangeCleaner::RequestedFamily() const {
  for (size_t family = 0; family < kFamilies; ++family) {
    if (database_.full_compaction->IsDeferred(family)) return family;
  }
  const uint64_t least_dead_bytes =
      std::max(database_.level_zero_merger->range_bytes(), database_.DiskBytes(kChunks) / 3);
  if (database_.full_compaction->dead_bytes(kChunks) > least_dead_bytes) return kChunks;
  return std::nullopt;
}

bool RangeCleaner::NeedsUpkeep() const {
  if (database_.level_zero_merger->range_bytes() == 0 ||
      std::chrono::steady_clock::now() < next_upkeep_)
    return false;
  for (size_t family = 0; family < kFamilies; ++family) {
    if (HasManyNewTables(family)) return true;
  }
  return !database_.compacts_piecewise.load() && (request_ || RequestedFamily());
}

Status RangeCleaner::KeepUp(const Hooks& hooks) {
  constexpr std::chrono::seconds kPauseAfterError{1};
  if (!NeedsUpkeep()) return {};
  Hooks strict = hooks;
  strict.room = [&hooks](uint64_t wanted_bytes) -> Result<uint64_t> {
    const uint64_t room = HF_TRY(RoomForJob(hooks, wanted_bytes));
    if (room >= wanted_bytes) return room;
    return MakeError(ErrorCode::kNoSpace, "there is no room for a compaction");
  };
  Status done = Upkeep(strict);
  if (!done) next_upkeep_ = std::chrono::steady_clock::now() + kPauseAfterError;
  return done || done.error().code == ErrorCode::kNoSpace ? Status() : done;
}

// A request waits while a pass runs, which may leave nothing for it to do.
Status RangeCleaner::Upkeep(const Hooks& hooks) {
  if (auto damage = tier_.Damage()) return std::unexpected(*std::move(damage));
  for (size_t family = 0; family < kFamilies; ++family) {
    if (HasManyNewTables(family)) HF_TRY_STATUS(Drain(family, /*merges_next=*/false, hooks));
  }
  return database_.compacts_piecewise.load() ? Status() : ServeRequest(hooks);
}

Status RangeCleaner::ServeRequest(const Hooks& hooks) {
  if (!request_) {
    const std::optional<size_t> family = RequestedFamily();
    if (!family) return {};
    request_ = HF_TRY(BeginRequest(*family, hooks));
    // The request may be for a better compression, which merged rows need too.
    if (*family == kRows) request_->walk.level_of = [](const KeyRange&) { return kBottomLevel; };
  }
  if (HF_TRY(Continue(*request_, hooks))) return {};
  database_.full_compaction->ForgetDeferred(request_->walk.family);
  request_.reset();
  return {};
}

// New keys of most families sort last, so a walk without an end would follow the writers.
Result<RangeCleaner::Request> RangeCleaner::BeginRequest(size_t family, const Hooks& hooks) {
  if (auto damage = tier_.Damage()) return std::unexpected(*std::move(damage));
  const uint64_t dead_bytes = database_.full_compaction->dead_bytes(family);
  HF_TRY_STATUS(DrainAll(family, database_.db->GetLatestSequenceNumber(), hooks));
  const FamilyTables tables = TablesOfFamily(database_, family);
  const std::vector<KeyRange> ranges = RangesOf(tables);
  return Request{.walk = {.family = family,
                          .level_of = BottomUnlessMerged(database_, family),
                          .end = ranges.empty() ? std::string() : ranges.back().last_key + '\0'},
                 .dead_bytes = dead_bytes};
}

// Returns false when the request is complete.
Result<bool> RangeCleaner::Continue(Request& request, const Hooks& hooks) {
  HF_CHECK(request.walk.end.has_value());
  if (HF_TRY(MergeNext(request.walk, hooks))) return true;
  database_.full_compaction->NoteMerged(request.walk.family, request.dead_bytes);
  return false;
}

// A request of the tier would count the same dead bytes as merged once more.
Result<bool> RangeCleaner::MergeOthers(const Hooks& hooks) {
  static_assert(kRows == 0);
  while (!others_ || !HF_TRY(Continue(*others_, hooks))) {
    if (others_) others_->dead_bytes = 0;
    const size_t family = (others_ ? others_->walk.family : kRows) + 1;
    if (family == kFamilies) {
      others_.reset();
      return false;
    }
    if (request_ && request_->walk.family == family) request_.reset();
    refuted_dead_bytes_[family] = 0;
    others_ = HF_TRY(BeginRequest(family, hooks));
  }
  return true;
}

void RangeCleaner::BeginRows() {
  if (request_ && request_->walk.family == kRows && request_->dead_bytes > 0) request_.reset();
  refuted_dead_bytes_[kRows] = 0;
  dead_row_bytes_ = database_.full_compaction->dead_bytes(kRows);
}

void RangeCleaner::EndRows() {
  database_.full_compaction->NoteMerged(kRows, std::exchange(dead_row_bytes_, 0));
}

// If the disk is too full for the flush, merging the existing tables may make room for it.
Status RangeCleaner::DrainRows(const Hooks& hooks) {
  if (auto damage = tier_.Damage()) return std::unexpected(*std::move(damage));
  const Status flushed = tier_.Flush();
  if (!flushed && flushed.error().code != ErrorCode::kNoSpace) return flushed;
  return DrainAll(kRows, database_.db->GetLatestSequenceNumber(), hooks);
}

Result<uint64_t> RangeCleaner::MergeRows(RowPosition from, std::optional<RowPosition> end,
                                         const Hooks& hooks) {
  const auto bytes_below_level_zero = [this] {
    const auto rows = database_.catalog->Of(kRows);
    return rows->all.bytes - rows->newest.bytes;
  };
  HF_CHECK(!end || from <= *end);
  const uint64_t before = bytes_below_level_zero();
  Walk walk{.family = kRows,
            .level_of = BottomUnlessMerged(database_, kRows),
            .from = ColdKeyBound(from.space, from.order)};
  if (end) walk.end = ColdKeyBound(end->space, end->order);
  while (HF_TRY(MergeNext(walk, hooks))) continue;
  return before - std::min(before, bytes_below_level_zero());
}

std::vector<RangeCleaner::RowRange> RangeCleaner::RowRanges(uint64_t range_bytes) const {
  const FamilyTables tables = TablesOfFamily(database_, kRows);
  std::vector<RowRange> ranges;
  for (const RangeGroup& group : GroupsOf(RangesOf(tables), range_bytes)) {
    if (const std::optional<ColdKey> last = DecodeColdKey(group.last_key))
      ranges.push_back({.end = RowPosition{last->space, last->order + 1}, .bytes = group.bytes});
  }
  if (ranges.empty()) return {{.end = std::nullopt, .bytes = tables.size}};
  ranges.back().end.reset();
  return ranges;
}

// Afterwards, level 0 has no write up to `last_sequence`, and the ranges are small.
Status RangeCleaner::DrainAll(size_t family, uint64_t last_sequence, const Hooks& hooks) {
  while (true) {
    const FamilyTables tables = TablesOfFamily(database_, family);
    const std::vector<rocksdb::SstFileMetaData>& newest = tables.levels[0].files;
    if (newest.empty() || newest.back().smallest_seqno > last_sequence) break;
    HF_TRY_STATUS(Drain(family, /*merges_next=*/true, hooks));
  }
  return Split(family, hooks);
}

// Divides the oldest tables of level 0 among the ranges. If another compaction has them, it does
// nothing.
Status RangeCleaner::Drain(size_t family, bool merges_next, const Hooks& hooks) {
  if ((merges_next || DeadBytes(family) > 0) && HF_TRY(MergeUpperLevels(family, hooks))) return {};
  HF_TRY_STATUS(Split(family, hooks));
  // The merges that follow free more for their cost than any other merge with the bottom level.
  HF_TRY_STATUS(EmptyLevelOne(family, merges_next ? kBottomLevel - 1 : kBottomLevel, hooks));
  const uint64_t new_bytes = database_.catalog->Of(static_cast<Family>(family))->newest.bytes;
  const uint64_t room = HF_TRY(RoomForJob(hooks, std::min(hooks.range_bytes, new_bytes)));
  const FamilyTables tables = TablesOfFamily(database_, family);
  const Job job{.family = family,
                .level = tables.size == tables.levels[0].size ? kBottomLevel : 1,
                .tables = OldestNewTables(tables, std::min(2 * hooks.range_bytes, room)),
                .fences = FencesBetweenGroups(tables, hooks.range_bytes)};
  if (!job.tables.empty()) HF_TRY(Run(job, hooks));
  return {};
}

// One job takes all tables above the bottom level, if its output is small. It has every range
// deletion, so it copies nothing that these have erased. Returns false if it does not fit.
Result<bool> RangeCleaner::MergeUpperLevels(size_t family, const Hooks& hooks) {
  const auto sums = database_.catalog->Of(static_cast<Family>(family));
  const uint64_t dead_bytes = DeadBytes(family);
  const uint64_t bytes = MostLiveUpperBytes(*sums, dead_bytes);
  // A smaller job would copy a whole table of erased rows.
  const uint64_t least_room = dead_bytes > 0 ? sums->largest_bytes : 0;
  if (bytes > std::max(2 * hooks.range_bytes, least_room)) return false;
  if (bytes > std::max(HF_TRY(RoomForJob(hooks, bytes)), least_room)) return false;
  const FamilyTables tables = TablesOfFamily(database_, family);
  FamilyTables bottom;
  for (int level = 0; level < kBottomLevel; ++level)
    bottom.levels.emplace_back(level, 0, std::vector<rocksdb::SstFileMetaData>());
  bottom.levels.push_back(tables.levels[kBottomLevel]);
  const Job job{.family = family,
                .level = bottom.levels.back().files.empty() ? kBottomLevel : kBottomLevel - 1,
                .tables = TablesAboveBottom(tables),
                .fences = FencesBetweenGroups(bottom, hooks.range_bytes)};
  Result<bool> ran = job.tables.empty() ? Result<bool>(true) : Run(job, hooks);
  if (ran) return true;
  if (ran.error().code != ErrorCode::kNoSpace || dead_bytes == 0) return ran;
  refuted_dead_bytes_[family] = dead_bytes;
  return false;
}

uint64_t RangeCleaner::DeadBytes(size_t family) const {
  const uint64_t bytes = database_.full_compaction->dead_bytes(family);
  return bytes == refuted_dead_bytes_[family] ? 0 : bytes;
}

// Rewrites the tables that cross the new fences of large ranges, one at a time. A job may also take
// a neighbour that a range deletion ties to its table, so a table that is gone is skipped.
Status RangeCleaner::Split(size_t family, const Hooks& hooks) {
  const auto is_busy = [](const TableCatalog::Table& table) {
    return table.level > 0 && table.is_compacting;
  };
  while (std::ranges::any_of(database_.catalog->Of(static_cast<Family>(family))->tables, is_busy)) {
    std::this_thread::sleep_for(kBusyTablesPause);
    HF_TRY(RoomForJob(hooks, 0));
  }
  const FamilyTables tables = TablesOfFamily(database_, family);
  for (const KeyRange& range : RangesOf(tables)) {
    const std::vector<std::string> fences = FencesWithin(range, hooks.range_bytes);
    for (const auto& [file, level] : range.tables) {
      const auto fence = std::ranges::lower_bound(fences, file->smallestkey);
      if (fence == fences.end() || *fence >= file->largestkey) continue;
      HF_TRY(RoomForJob(hooks, file->size));
      HF_TRY(Run({family, level, {file->name}, fences, file->size}, hooks));
    }
  }
  return {};
}

// Ranges that have grown together would all need a large merge at once. Some of them wait for the
// next drain instead.
Status RangeCleaner::EmptyLevelOne(size_t family, int deepest, const Hooks& hooks) {
  constexpr uint64_t kMostRewritesOfNewBytes = 3;
  constexpr int kShallowLevel = 3;
  const uint64_t new_bytes = TablesOfFamily(database_, family).levels[1].size;
  const uint64_t most_bytes = std::max(kMostRewritesOfNewBytes * new_bytes, hooks.range_bytes);
  Walk walk{.family = family, .level_of = nullptr};
  walk.level_of = [&](const KeyRange& range) {
    if (range.level_bytes[1] == 0) return 0;
    return LevelForNewTables(range, walk.merged_bytes < most_bytes ? deepest : kShallowLevel);
  };
  while (HF_TRY(MergeNext(walk, hooks))) continue;
  return {};
}

// Neighbours that go into the same level share a job. Returns false if no range is left.
Result<bool> RangeCleaner::MergeNext(Walk& walk, const Hooks& hooks) {
  const FamilyTables tables = TablesOfFamily(database_, walk.family);
  Job job{.family = walk.family};
  for (const KeyRange& range : RangesOf(tables)) {
    if (range.last_key < walk.from) continue;
    if (walk.end && range.first_key >= *walk.end) break;
    const int level = walk.level_of(range);
    const uint64_t bytes = range.BytesDownTo(level);
    if (job.level != 0 && (level != job.level || job.bytes + bytes > hooks.range_bytes)) break;
    if (level == 0) continue;
    job.level = level;
    job.bytes += bytes;
    job.fences.push_back(range.last_key);
    for (const KeyRange::Table& table : range.tables) {
      if (table.level <= level) job.tables.push_back(table.file->name);
    }
  }
  if (job.level == 0) return false;
  std::string next = job.fences.back() + '\0';
  if (job.level == kBottomLevel) job.fences.clear();  // Its tables may form new ranges.
  // Range deletions can tie many ranges together, but most of their bytes are dead then.
  const uint64_t live_bytes = job.bytes - std::min(job.bytes, DeadBytes(walk.family));
  HF_TRY(RoomForJob(hooks, std::max(live_bytes, std::min(job.bytes, hooks.range_bytes))));
  if (!HF_TRY(Run(job, hooks))) return true;
  HF_CHECK(next > walk.from);
  walk.from = std::move(next);
  walk.merged_bytes += job.bytes;
  return true;
}

// Returns false if the job has to be planned again, because another compaction has interfered.
Result<bool> RangeCleaner::Run(const Job& job, const Hooks& hooks) {
  // Only the LevelZeroMerger writes to level 0, where fences have no effect.
  HF_CHECK(job.level > 0 && std::ranges::is_sorted(job.fences));
  database_.splitter->SetFences(job.fences);
  const auto began = std::chrono::steady_clock::now();
  const Status merged = database_.full_compaction->Run([&tier = database_, job]() -> Status {
    if (HF_TRY(MergeTables(*tier.db, tier.families[job.family], job.tables, job.level))) return {};
    return MakeError(ErrorCode::kBusy, "another compaction has the tables");
  });
  database_.splitter->SetFences({});
  if (!merged && merged.error().code == ErrorCode::kBusy) {
    std::this_thread::sleep_for(kBusyTablesPause);
    return false;
  }
  HF_TRY_STATUS(merged);
  if (job.bytes > 0)
    database_.merge_speed.Record(job.bytes, std::chrono::steady_clock::now() - began);
  if (hooks.after_job) HF_TRY_STATUS(hooks.after_job());
  return true;
}

}  // namespace holdfast::snapshot
