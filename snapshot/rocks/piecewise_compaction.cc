#include "snapshot/rocks/piecewise_compaction.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <numeric>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compaction/table_cuts.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

using Levels = std::vector<rocksdb::LevelMetaData>;

// Half of the number at which landings begin to wait.
constexpr size_t kFilesWorthMerging = 12;
constexpr uint64_t kLevelGrowth = 4;
constexpr auto kBusyTablesPause = std::chrono::milliseconds(5);
// Appended to a key of `chunks`, this gives a greater key that no chunk has.
constexpr size_t kCutPaddingBytes = 16;

Levels LevelsOf(rocksdb::DB& database, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData metadata;
  database.GetColumnFamilyMetaData(family, &metadata);
  HF_CHECK(metadata.levels.size() == kBottomLevel + 1);
  return std::move(metadata.levels);
}

// The tables of all levels down to `last`.
std::vector<std::string> TablesDownTo(const Levels& levels, int last) {
  std::vector<std::string> names;
  for (const rocksdb::LevelMetaData& level : levels) {
    if (level.level > last) break;
    for (const rocksdb::SstFileMetaData& table : level.files) names.push_back(table.name);
  }
  return names;
}

bool UpperTablesBusy(const Levels& levels) {
  return std::ranges::any_of(std::span(levels).first(kBottomLevel), [](const auto& level) {
    return std::ranges::any_of(level.files, &rocksdb::SstFileMetaData::being_compacted);
  });
}

uint64_t MostStagedBytes(const Levels& levels, uint64_t dead_bytes) {
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : levels) bytes += level.size;
  return bytes - std::max(levels[kBottomLevel].size, std::min(bytes, dead_bytes));
}

struct OldestTables {
  std::vector<std::string> names;
  uint64_t first_sequence_left = UINT64_MAX;  // This is the oldest write in the other tables.
  std::optional<std::string> last_key;        // It is set if they end within the staging level.
};

// Returns the oldest tables above the bottom level that fit into `room`, and at least one.
OldestTables OldestUpperTables(const Levels& levels, uint64_t room) {
  OldestTables oldest;
  uint64_t bytes = 0;
  const rocksdb::SstFileMetaData* last = nullptr;
  for (int level = kStagingLevel; level >= 0; --level) {
    const auto& tables = levels[static_cast<size_t>(level)].files;
    for (size_t i = 0; i < tables.size(); ++i) {
      // Level 0 lists its newest table first.
      const rocksdb::SstFileMetaData& table = tables[level == 0 ? tables.size() - 1 - i : i];
      bytes += table.size;
      if (last == nullptr || bytes <= room) {
        oldest.names.push_back(table.name);
        last = &table;
        continue;
      }
      oldest.first_sequence_left = std::min(oldest.first_sequence_left, table.smallest_seqno);
      if (level == kStagingLevel) oldest.last_key = last->largestkey;
    }
  }
  return oldest;
}

struct StagedPiece {
  std::vector<std::string> tables;  // of the staging level; RocksDB adds those below them
  std::string last_key;
  uint64_t bytes = 0;  // with those below them
};

// The next tables of the staging level that have keys after `done`, and begin at or before `end`.
StagedPiece NextStagedPiece(const Levels& levels, const std::string& done,
                            const std::optional<std::string>& end, uint64_t piece_bytes) {
  StagedPiece piece;
  const auto& bottom = levels[kBottomLevel].files;
  auto below = bottom.begin();
  for (const rocksdb::SstFileMetaData& table : levels[kStagingLevel].files) {
    if (piece.bytes >= piece_bytes || (end && table.smallestkey > *end)) break;
    if (table.largestkey <= done) continue;
    // RocksDB would also rewrite the bottom tables that lie between two tables of a piece.
    if (!piece.tables.empty() && below != bottom.end() && below->largestkey < table.smallestkey)
      break;
    piece.tables.push_back(table.name);
    piece.last_key = table.largestkey;
    piece.bytes += table.size;
    for (; below != bottom.end() && below->smallestkey <= table.largestkey; ++below) {
      if (below->largestkey >= table.smallestkey) piece.bytes += below->size;
    }
  }
  return piece;
}

// kBusy means that another compaction has, or has already replaced, one of the tables.
Status MergeTables(TierDatabase& database, rocksdb::ColumnFamilyHandle* family,
                   const std::vector<std::string>& tables, int level) {
  HF_CHECK(!tables.empty() && level > 0 && level <= kBottomLevel);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // use the level's own
  const rocksdb::Status status = database.db->CompactFiles(options, family, tables, level);
  if (status.IsAborted() || status.IsInvalidArgument())
    return MakeError(ErrorCode::kBusy, status.ToString());
  return FromRocks(status, "compacting the cold tier");
}

bool TablesWereBusy(const Status& merged) {
  return !merged && merged.error().code == ErrorCode::kBusy;
}

}  // namespace

PiecewiseCompaction::Tables PiecewiseCompaction::TablesOf(const LiveTier& tier) {
  PieceFamily& pieces = *tier.database_->piece_family;
  Tables tables{.largest_bytes = pieces.tables().Sum().largest_bytes,
                .compacting_bytes = pieces.rewriting_bytes()};
  for (size_t family = 0; family < kFamilies; ++family) {
    const auto list = tier.database_->catalog->Of(static_cast<Family>(family));
    tables.largest_bytes = std::max(tables.largest_bytes, list->largest_bytes);
    tables.compacting_bytes += list->compacting_bytes;
  }
  return tables;
}

PiecewiseCompaction::BottomRows PiecewiseCompaction::BottomRowsOf(const LiveTier& tier) {
  const auto rows = tier.database_->catalog->Of(kRows);
  return {.count = rows->bottom.contents.entries, .bytes = rows->bottom.bytes};
}

PiecewiseCompaction::PiecewiseCompaction(LiveTier& tier, MakeRoom make_room)
    : tier_(tier),
      database_(*tier.database_),
      make_room_(std::move(make_room)),
      paused_(kFamilies) {
  const bool was_running = database_.compacts_piecewise.exchange(true);
  HF_CHECK(!was_running);
  for (const Family family : {kRows, kChunks}) SetPaused(family, true);
}

PiecewiseCompaction::~PiecewiseCompaction() {
  for (size_t family = 0; family < kFamilies; ++family) SetPaused(family, false);
  database_.cuts->SetKeys({});
  database_.compacts_piecewise.store(false);
}

// RocksDB applies the option even if it then fails to record it in its options file.
void PiecewiseCompaction::SetPaused(size_t family, bool paused) {
  if (paused_[family] == paused) return;
  paused_[family] = paused;
  database_.db
      ->SetOptions(database_.families[family],
                   {{"disable_auto_compactions", paused ? "true" : "false"}})
      .PermitUncheckedError();
}

// Each level may hold a few times as much as the one above it, so a row is rewritten only a few
// times however long the pause lasts.
Status PiecewiseCompaction::KeepUp() {
  rocksdb::DB& database = *database_.db;
  for (size_t family = 0; family < kFamilies; ++family) {
    if (!paused_[family]) continue;
    rocksdb::ColumnFamilyHandle* handle = database_.families[family];
    const Levels levels = LevelsOf(database, handle);
    if (levels[0].files.size() < kFilesWorthMerging) continue;
    int level = 1;
    uint64_t bytes = levels[0].size + levels[1].size;
    for (uint64_t room = kLevelGrowth * levels[0].size; bytes > room && level < kStagingLevel - 1;
         room *= kLevelGrowth)
      bytes += levels[static_cast<size_t>(++level)].size;
    if (bytes > HF_TRY(RoomFor(0))) continue;
    const Status merged = database_.full_compaction->Run(
        [&tier = database_, handle, level, all = TablesDownTo(levels, level)] {
          return MergeTables(tier, handle, all, level);
        });
    if (!TablesWereBusy(merged)) HF_TRY_STATUS(merged);
  }
  return {};
}

Status PiecewiseCompaction::Run(uint64_t piece_bytes, const std::function<Status()>& between,
                                bool tolerates_dead) {
  HF_CHECK(piece_bytes > 0);
  if (auto damage = tier_.Damage()) return std::unexpected(*std::move(damage));
  // If the disk is too full for the flush, merging the existing tables may make room for it.
  Status flushed = tier_.Flush();
  if (!flushed && flushed.error().code != ErrorCode::kNoSpace) return flushed;
  const uint64_t last_sequence = database_.db->GetLatestSequenceNumber();
  std::array<uint64_t, kFamilies> dead_bytes{};
  for (size_t family = 0; family < kFamilies; ++family)
    dead_bytes[family] = database_.full_compaction->dead_bytes(family);
  std::vector<size_t> left(kFamilies);
  std::iota(left.begin(), left.end(), size_t{0});
  while (!left.empty()) {
    std::array<Staged, kFamilies> staged;
    HF_TRY_STATUS(AlignWithBottom());
    for (const size_t family : left) staged[family] = HF_TRY(Stage(family, last_sequence));
    // RocksDB would copy the whole staging level in one job to merge new files into it.
    for (const Family family : {kRows, kChunks}) SetPaused(family, true);
    HF_TRY_STATUS(between());
    for (const size_t family : left) {
      HF_TRY_STATUS(MergeStaged(family, staged[family], piece_bytes, between));
      if (staged[family].complete)
        database_.full_compaction->NoteMerged(family, dead_bytes[family]);
    }
    std::erase_if(left, [&staged](size_t family) { return staged[family].complete; });
  }
  for (size_t family = 0; family < kFamilies; ++family) SetPaused(family, false);
  const auto after_job = [&]() -> Status {
    HF_TRY_STATUS(between());
    HF_TRY(RoomFor(std::max(piece_bytes, TablesOf(tier_).largest_bytes)));
    return {};
  };
  using Effort = PieceCleaner::Effort;
  HF_TRY_STATUS(
      database_.piece_cleaner->Run(tolerates_dead ? Effort::kSteady : Effort::kRoom, after_job));
  return flushed;
}

// RocksDB ends a table only at a key, and long values are deleted by ranges. So `chunks` gets a
// deletion of an unused key at each place where a table is to end.
Status PiecewiseCompaction::AlignWithBottom() {
  std::vector<std::string> keys;
  for (size_t family = 0; family < kFamilies; ++family) {
    const Levels levels = LevelsOf(*database_.db, database_.families[family]);
    if (TablesDownTo(levels, kStagingLevel).empty()) continue;
    const size_t first = keys.size();
    for (const rocksdb::SstFileMetaData& table : levels[kBottomLevel].files)
      keys.push_back(table.largestkey + std::string(kCutPaddingBytes, '\0'));
    if (family != kChunks) continue;
    Status erased = Landing::EraseKeys(database_, kChunks, std::span(keys).subspan(first));
    if (!erased && erased.error().code != ErrorCode::kNoSpace) return erased;
  }
  database_.cuts->SetKeys(std::move(keys));
  return {};
}

Result<uint64_t> PiecewiseCompaction::RoomFor(uint64_t bytes) const {
  return make_room_ ? make_room_(bytes) : UINT64_MAX;
}

Result<PiecewiseCompaction::Staged> PiecewiseCompaction::Stage(size_t family,
                                                               uint64_t last_sequence) {
  rocksdb::DB& database = *database_.db;
  rocksdb::ColumnFamilyHandle* handle = database_.families[family];
  // After FLUSHALL, the output is much smaller than the input.
  uint64_t dead_bytes = database_.full_compaction->dead_bytes(family);
  uint64_t room = 0;
  bool knows_room = false;
  Staged staged;
  // Once the job has claimed its tables, RocksDB can take care of those that land after them.
  const auto resume = [&] {
    if (staged.complete && paused_[family] && UpperTablesBusy(LevelsOf(database, handle)))
      SetPaused(family, false);
  };
  while (true) {
    if (!std::exchange(knows_room, true))
      room = HF_TRY(RoomFor(MostStagedBytes(LevelsOf(database, handle), dead_bytes)));
    const Levels levels = LevelsOf(database, handle);
    // A step that lacks the range deletion would copy a whole table of deleted rows.
    const uint64_t least_step = dead_bytes > 0 ? TablesOf(tier_).largest_bytes : 0;
    const bool takes_all = MostStagedBytes(levels, dead_bytes) <= std::max(room, least_step);
    const OldestTables oldest = OldestUpperTables(levels, takes_all ? UINT64_MAX : room);
    staged = {.complete = oldest.first_sequence_left > last_sequence, .last_key = oldest.last_key};
    if (oldest.names.empty()) break;
    if (!staged.complete) SetPaused(family, true);
    const int level = levels[kBottomLevel].files.empty() ? kBottomLevel : kStagingLevel;
    const Status merged =
        database_.full_compaction->Run([&tier = database_, handle, tables = oldest.names,
                                        level] { return MergeTables(tier, handle, tables, level); },
                                       resume);
    if (merged) break;
    // There was less garbage than expected.
    if (merged.error().code == ErrorCode::kNoSpace && std::exchange(dead_bytes, 0) > 0) continue;
    if (!TablesWereBusy(merged)) return std::unexpected(merged.error());
    SetPaused(family, true);
    // The running compaction has counted against the room, so that is measured again.
    knows_room = false;
    do {
      std::this_thread::sleep_for(kBusyTablesPause);
      HF_TRY(RoomFor(0));
    } while (make_room_ && UpperTablesBusy(LevelsOf(database, handle)));
  }
  if (staged.complete) SetPaused(family, false);
  return staged;
}

Status PiecewiseCompaction::MergeStaged(size_t family, const Staged& staged, uint64_t piece_bytes,
                                        const std::function<Status()>& between) {
  rocksdb::DB& database = *database_.db;
  rocksdb::ColumnFamilyHandle* handle = database_.families[family];
  for (std::string done;;) {
    const StagedPiece piece =
        NextStagedPiece(LevelsOf(database, handle), done, staged.last_key, piece_bytes);
    if (piece.tables.empty()) return {};
    HF_TRY(RoomFor(piece.bytes));
    const Status merged = database_.full_compaction->Run([&tier = database_, handle, piece] {
      return MergeTables(tier, handle, piece.tables, kBottomLevel);
    });
    if (TablesWereBusy(merged)) {
      std::this_thread::sleep_for(kBusyTablesPause);
      continue;
    }
    HF_TRY_STATUS(merged);
    HF_CHECK(piece.last_key > done);
    done = piece.last_key;
    HF_TRY_STATUS(KeepUp());
    HF_TRY_STATUS(between());
  }
}

}  // namespace holdfast::snapshot
