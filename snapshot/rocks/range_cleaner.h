// Compacts the live tier in small jobs, each of which rewrites one range of keys
// (snapshot/compaction/key_ranges.h). RocksDB's universal compaction rewrites whole levels instead,
// and keeps the old tables until it has finished. resources.md, "Merging by ranges", has the rules.
//
// There is one object at a time, and one thread uses it. That thread holds no lock. Reads and
// writes continue. After an error the tier has the same contents. The error is kUnavailable after
// LiveTier::Cancel.
#pragma once

#include <array>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/column_families.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

struct KeyRange;

struct RowPosition {
  SpaceId space = 0;
  memtable::KeyOrder order = 0;

  friend std::strong_ordering operator<=>(const RowPosition&, const RowPosition&) = default;
};

class RangeCleaner {
 public:
  struct Hooks {
    uint64_t range_bytes = 0;  // One job rewrites about so much, and at most twice as much.
    // It is called before each job with the bytes that the job may write. It tries to make room for
    // them, and returns how many bytes may be written. Without it, every job is assumed to fit.
    std::function<Result<uint64_t>(uint64_t wanted_bytes)> room = nullptr;
    std::function<Status()> after_job = nullptr;  // An error ends the work.
  };
  // A range begins where the previous one ends. The last one has no end.
  struct RowRange {
    std::optional<RowPosition> end;
    uint64_t bytes = 0;
  };
  // While it exists, the tier's own threads leave all sweeping and cleaning to its owner.
  class Pass {
   public:
    Pass(LiveTier& tier, uint64_t range_bytes);
    ~Pass();
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

   private:
    TierDatabase& database_;
  };

  explicit RangeCleaner(LiveTier& tier) : tier_(tier), database_(*tier.database_) {}

  // While automatic compactions are off, call KeepUp whenever this is true.
  bool NeedsUpkeep() const;
  // Moves new tables out of level 0, and runs one job of a compaction that the tier has asked for.
  // A lack of room is no error here. It only postpones the upkeep.
  Status KeepUp(const Hooks& hooks);

  // The next three try each job even if it may not fit, because it can write far less than it
  // reads.
  //
  // Divides all rows that have landed among the ranges, and splits the large ranges.
  Status DrainRows(const Hooks& hooks);
  // Merges the ranges that have rows from `from` to `end`. Returns the bytes that this has freed.
  Result<uint64_t> MergeRows(RowPosition from, std::optional<RowPosition> end, const Hooks& hooks);
  // Runs the next job of a walk that merges all other families into the bottom level. It returns
  // false at the end of the last one, and the next call begins a new walk.
  Result<bool> MergeOthers(const Hooks& hooks);
  void RestartOthers() { others_.reset(); }
  // Between these two calls, the caller merges all rows.
  void BeginRows();
  void EndRows();

  std::vector<RowRange> RowRanges(uint64_t range_bytes) const;

 private:
  struct Job {
    size_t family = 0;
    int level = 0;
    std::vector<std::string> tables = {};
    std::vector<std::string> fences = {};
    uint64_t bytes = 0;
  };
  // A walk through the ranges of a family, in the order of their keys.
  struct Walk {
    size_t family = 0;
    // It returns the level into which a range is merged, or 0 to skip the range.
    std::function<int(const KeyRange&)> level_of;
    std::string from = {};
    std::optional<std::string> end = std::nullopt;
    uint64_t merged_bytes = 0;
  };
  // This is a compaction of a whole family, which had so many dead bytes.
  struct Request {
    Walk walk;
    uint64_t dead_bytes = 0;
  };

  bool HasManyNewTables(size_t family) const;
  std::optional<size_t> RequestedFamily() const;
  Status Upkeep(const Hooks& hooks);
  Status ServeRequest(const Hooks& hooks);
  Result<Request> BeginRequest(size_t family, const Hooks& hooks);
  Result<bool> Continue(Request& request, const Hooks& hooks);
  Status DrainAll(size_t family, uint64_t last_sequence, const Hooks& hooks);
  Status Drain(size_t family, bool merges_next, const Hooks& hooks);
  Result<bool> MergeUpperLevels(size_t family, const Hooks& hooks);
  uint64_t DeadBytes(size_t family) const;
  Status Split(size_t family, const Hooks& hooks);
  Status EmptyLevelOne(size_t family, int deepest, const Hooks& hooks);
  Result<bool> MergeNext(Walk& walk, const Hooks& hooks);
  Result<bool> Run(const Job& job, const Hooks& hooks);

  LiveTier& tier_;
  TierDatabase& database_;
  std::optional<Request> request_;  // The tier has asked for it.
  std::optional<Request> others_;
  uint64_t dead_row_bytes_ = 0;  // This was the estimate at BeginRows.
  // A job that relied on this estimate has filled the disk.
  std::array<uint64_t, kFamilies> refuted_dead_bytes_ = {};
  std::chrono::steady_clock::time_point next_upkeep_;
};

}  // namespace holdfast::snapshot
