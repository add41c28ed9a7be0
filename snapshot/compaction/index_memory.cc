#include "snapshot/compaction/index_memory.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {
namespace {

// The constant part of the formula in engine/support/resident_size.h covers this much of the tables
// that a compaction opens.
constexpr uint64_t kUnreservedIndexBytes = uint64_t{24} << 20;

}  // namespace

// Paged tables are slower, so the share is as large as it can be. Under a high limit it must fit
// twice during a compaction. Under a low one, the store's fixed overhead must fit beside it.
uint64_t IndexMemory::ShareOf(uint64_t memory_limit) {
  constexpr uint64_t kMebibyte = uint64_t{1} << 20;
  if (memory_limit == 0) return UINT64_MAX;
  const uint64_t beside_overhead = (memory_limit - std::min(memory_limit, 5 * kMebibyte)) / 5 * 3;
  // Without the filters of the newest tables, a lookup would have to read all of those tables.
  const uint64_t least = std::clamp(memory_limit / 4, kMebibyte / 4, kMebibyte);
  return std::clamp(beside_overhead, least, memory_limit / 3 + 14 * kMebibyte);
}

IndexMemory::IndexMemory(TableCatalog& catalog, uint64_t memory_limit, double filter_bits)
    : catalog_(catalog), filter_bits_(filter_bits), share_(ShareOf(memory_limit)) {
  catalog.Subscribe([this] {
    const MutexLock lock(mutex_);
    RequestReview();
  });
}

std::shared_ptr<rocksdb::TableFactory> IndexMemory::Configured(
    std::shared_ptr<rocksdb::TableFactory> ordinary) {
  return WithPagedLayout(std::move(ordinary), first_unfiltered_);
}

void IndexMemory::Attach(rocksdb::DB& database,
                         std::span<rocksdb::ColumnFamilyHandle* const> families) {
  const MutexLock lock(mutex_);
  HF_CHECK(database_ == nullptr);
  database_ = &database;
  families_.assign(families.begin(), families.end());
  RequestReview();
}

void IndexMemory::Stop() {
  {
    // The lock keeps RequestReview from starting the thread during or after the stop.
    const MutexLock lock(mutex_);
    thread_.RequestStop();
  }
  thread_.Stop();
}

// The tier calls it every second, which also repeats a rewrite that found its table busy.
void IndexMemory::SetMemoryLimit(uint64_t bytes) {
  const MutexLock lock(mutex_);
  if (std::exchange(share_, ShareOf(bytes)) != share_ ||
      catalog_.ContentsOfFiles().resident_bytes > share_)
    RequestReview();
}

uint64_t IndexMemory::ReservedBytes() const {
  const uint64_t of_files = catalog_.ContentsOfFiles().resident_bytes;
  if (of_files <= kUnreservedIndexBytes) return 0;
  uint64_t covered = kUnreservedIndexBytes;
  for (size_t family = 0; family < kFamilies; ++family)
    covered += catalog_.Of(static_cast<Family>(family))->all.contents.resident_bytes;
  return of_files - std::min(of_files, covered);
}

bool IndexMemory::ExceedsShare() const {
  const MutexLock lock(mutex_);
  return catalog_.ContentsOfFiles().resident_bytes > share_;
}

uint64_t IndexMemory::OrdinaryBytes(const TableContents& contents) const {
  const double filter_bytes = static_cast<double>(contents.filterable_entries) * filter_bits_ / 8;
  return std::max(contents.index_bytes + static_cast<uint64_t>(filter_bytes),
                  contents.resident_bytes);
}

void IndexMemory::RequestReview() {
  if (OrdinaryBytes(catalog_.ContentsOfFiles()) <= share_) {
    first_unfiltered_->store(kAllLevelsFiltered);
    return;
  }
  if (database_ == nullptr || thread_.stopping()) return;
  if (thread_.started()) return thread_.Wake();
  const auto step = [this, database = database_] {
    Review(*database);
    return PeriodicThread::kUntilWoken;
  };
  // If no thread can be started, the next request tries again.
  static_cast<void>(thread_.TryStart({.name = "cold-index", .step = step}));
}

// The deletion of a rewritten table requests the next review. After a failed rewrite the pauses
// grow, so that an idle store does not keep reading a table that it cannot rewrite.
void IndexMemory::Review(rocksdb::DB& database) {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds kLongestPause{3600};
  LiveTables live;
  for (size_t index = 0; index < kFamilies; ++index) {
    const auto family = static_cast<Family>(index);
    for (const auto list = catalog_.Of(family); const TableCatalog::Table& table : list->tables)
      live.push_back({table, family});
  }
  ChooseLayout(live);
  const LiveTable* table = TableToRewrite(live);
  if (table == nullptr || Clock::now() < retry_at_) return;
  retry_pause_ = Rewrite(database, *table)
                     ? std::chrono::seconds(0)
                     : std::min(2 * retry_pause_ + std::chrono::seconds(1), kLongestPause);
  retry_at_ = Clock::now() + retry_pause_;
}

// The upper levels keep their filters as far as these fit. They have the fewest keys, and every
// lookup passes through them.
void IndexMemory::ChooseLayout(const LiveTables& live) {
  const MutexLock lock(mutex_);
  std::map<int, uint64_t> bytes_by_level;
  for (const LiveTable& table : live) bytes_by_level[table.level] += OrdinaryBytes(table.contents);
  uint64_t bytes = 0;
  int first = kAllLevelsFiltered;
  for (const auto& [level, level_bytes] : bytes_by_level) {
    bytes += level_bytes;
    if (bytes > share_) first = std::min(first, level);
  }
  first_unfiltered_->store(first);
}

// Returns null if the tables fit, or if no rewrite would help now.
const IndexMemory::LiveTable* IndexMemory::TableToRewrite(const LiveTables& live) const {
  const MutexLock lock(mutex_);
  uint64_t resident_bytes = 0;
  const LiveTable* best = nullptr;
  std::pair<int, uint64_t> best_rank;
  for (const LiveTable& table : live) {
    resident_bytes += table.contents.resident_bytes;
    const bool shrinks =
        table.contents.shrinkable_tables != 0 && table.level >= first_unfiltered_->load();
    const std::pair rank(table.level, table.contents.resident_bytes);
    if (!shrinks || table.is_compacting || rank <= best_rank) continue;
    best = &table;
    best_rank = rank;
  }
  return resident_bytes > share_ ? best : nullptr;
}

// Returns false if the table was read in vain. A table that is busy or lacks room costs nothing.
bool IndexMemory::Rewrite(rocksdb::DB& database, const LiveTable& table) const {
  // The checkpoint keeps the old table, and the last of the disk is needed to delete data.
  constexpr uint64_t kRoomPerTableByte = 8;
  uint64_t room = 0;
  if (!database.GetEnv()->GetFreeSpace(database.GetName(), &room).ok() ||
      room < table.bytes * kRoomPerTableByte)
    return true;
  HF_CHECK(table.family < families_.size());
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // This selects the level's own.
  const rocksdb::Status status = database.CompactFiles(
      options, families_[table.family], {fmt::format("/{:06}.sst", table.number)}, table.level);
  return status.ok() || status.IsAborted() || status.IsInvalidArgument();
}

}  // namespace holdfast::snapshot
