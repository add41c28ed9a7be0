#include "snapshot/rocks/piecewise_compaction.h"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/piece_cleaner.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/table_cuts.h"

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

struct StagedPiece {
  std::vector<std::string> tables;  // of the staging level; RocksDB adds those below them
  std::string last_key;
};

// The next tables of the staging level that have keys after `done`.
StagedPiece NextStagedPiece(const Levels& levels, const std::string& done, uint64_t piece_bytes) {
  StagedPiece piece;
  uint64_t bytes = 0;
  const auto& bottom = levels[kBottomLevel].files;
  auto below = bottom.begin();
  for (const rocksdb::SstFileMetaData& table : levels[kStagingLevel].files) {
    if (bytes >= piece_bytes) break;
    if (table.largestkey <= done) continue;
    piece.tables.push_back(table.name);
    piece.last_key = table.largestkey;
    bytes += table.size;
    for (; below != bottom.end() && below->smallestkey <= table.largestkey; ++below) {
      if (below->largestkey >= table.smallestkey) bytes += below->size;
    }
  }
  return piece;
}

// kBusy means that another compaction has, or has already replaced, one of the tables.
Status MergeTables(rocksdb::DB& database, rocksdb::ColumnFamilyHandle* family,
                   const std::vector<std::string>& tables, int level) {
  HF_CHECK(!tables.empty() && level > 0 && level <= kBottomLevel);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // use the level's own
  const rocksdb::Status status = database.CompactFiles(options, family, tables, level);
  if (status.IsAborted() || status.IsInvalidArgument())
    return MakeError(ErrorCode::kBusy, status.ToString());
  return FromRocks(status, "compacting the cold tier");
}

bool TablesWereBusy(const Status& merged) {
  return !merged && merged.error().code == ErrorCode::kBusy;
}

}  // namespace

PiecewiseCompaction::PiecewiseCompaction(LiveTier& tier)
    : tier_(tier), database_(*tier.database_), paused_(kFamilies) {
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
    for (uint64_t room = kLevelGrowth * levels[0].size; bytes > room && level < kStagingLevel;
         room *= kLevelGrowth)
      bytes += levels[static_cast<size_t>(++level)].size;
    const Status merged = database_.full_compaction->Run(
        [&database, handle, level, all = TablesDownTo(levels, level)] {
          return MergeTables(database, handle, all, level);
        });
    if (!TablesWereBusy(merged)) HF_TRY_STATUS(merged);
  }
  return {};
}

Status PiecewiseCompaction::Run(uint64_t piece_bytes, const std::function<Status()>& between) {
  HF_CHECK(piece_bytes > 0);
  if (auto damage = tier_.Damage()) return std::unexpected(*std::move(damage));
  HF_TRY_STATUS(tier_.Flush());
  std::array<uint64_t, kFamilies> dead_bytes{};
  for (size_t family = 0; family < kFamilies; ++family)
    dead_bytes[family] = database_.full_compaction->dead_bytes(family);
  HF_TRY_STATUS(AlignWithBottom());
  for (size_t family = 0; family < kFamilies; ++family) HF_TRY_STATUS(Stage(family));
  HF_TRY_STATUS(between());
  for (size_t family = 0; family < kFamilies; ++family) {
    HF_TRY_STATUS(MergeStaged(family, piece_bytes, between));
    database_.full_compaction->NoteMerged(family, dead_bytes[family]);
  }
  return database_.piece_cleaner->Run(PieceCleaner::Effort::kRoom, between);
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
    if (family == kChunks)
      HF_TRY_STATUS(Landing::EraseKeys(database_, kChunks, std::span(keys).subspan(first)));
  }
  database_.cuts->SetKeys(std::move(keys));
  return {};
}

Status PiecewiseCompaction::Stage(size_t family) {
  rocksdb::DB& database = *database_.db;
  rocksdb::ColumnFamilyHandle* handle = database_.families[family];
  // Once the job has claimed its tables, RocksDB can take care of those that land after them.
  const auto resume = [&] {
    if (paused_[family] && UpperTablesBusy(LevelsOf(database, handle))) SetPaused(family, false);
  };
  while (true) {
    const Levels levels = LevelsOf(database, handle);
    const std::vector<std::string> tables = TablesDownTo(levels, kStagingLevel);
    if (tables.empty()) break;
    const int level = levels[kBottomLevel].files.empty() ? kBottomLevel : kStagingLevel;
    const Status merged = database_.full_compaction->Run(
        [&database, handle, tables, level] { return MergeTables(database, handle, tables, level); },
        resume);
    if (merged) break;
    if (!TablesWereBusy(merged)) return merged;
    SetPaused(family, true);
    std::this_thread::sleep_for(kBusyTablesPause);
  }
  SetPaused(family, false);
  return {};
}

Status PiecewiseCompaction::MergeStaged(size_t family, uint64_t piece_bytes,
                                        const std::function<Status()>& between) {
  rocksdb::DB& database = *database_.db;
  rocksdb::ColumnFamilyHandle* handle = database_.families[family];
  for (std::string done;;) {
    const StagedPiece piece = NextStagedPiece(LevelsOf(database, handle), done, piece_bytes);
    if (piece.tables.empty()) return {};
    const Status merged = database_.full_compaction->Run([&database, handle, piece] {
      return MergeTables(database, handle, piece.tables, kBottomLevel);
    });
    if (TablesWereBusy(merged)) {
      std::this_thread::sleep_for(kBusyTablesPause);
      continue;
    }
    HF_TRY_STATUS(merged);
    HF_CHECK(piece.last_key > done);
    done = piece.last_key;
    HF_TRY_STATUS(between());
  }
}

}  // namespace holdfast::snapshot
