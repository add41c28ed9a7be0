#include "snapshot/compaction/index_memory.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {
namespace {

// The constant part of the formula in engine/core/resident_size.h covers this much of the tables
// that a compaction opens.
constexpr uint64_t kUnreservedIndexBytes = uint64_t{24} << 20;

std::string IndexedFileName(const std::string& path) { return path.substr(path.rfind('/') + 1); }

bool IsCompactedFamily(const std::string& name) {
  return std::ranges::find(kFamilyNames, name) != kFamilyNames.end();
}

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

std::shared_ptr<rocksdb::TableFactory> IndexMemory::Configured(
    std::shared_ptr<rocksdb::TableFactory> ordinary) {
  return WithPagedLayout(std::move(ordinary), first_unfiltered_);
}

void IndexMemory::Attach(rocksdb::DB& database,
                         std::span<rocksdb::ColumnFamilyHandle* const> families) {
  // With the lock, the deletion of a table cannot be reported before the table is added.
  const MutexLock lock(mutex_);
  HF_CHECK(database_ == nullptr);
  database_ = &database;
  families_.assign(families.begin(), families.end());
  for (rocksdb::ColumnFamilyHandle* family : families) {
    rocksdb::TablePropertiesCollection tables;
    // Whoever needs a table that cannot be read gets the error.
    database.GetPropertiesOfAllTables(family, &tables).PermitUncheckedError();
    for (const auto& [path, properties] : tables) Add(path, *properties);
  }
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
  if (std::exchange(share_, ShareOf(bytes)) != share_ || resident_bytes_ > share_) RequestReview();
}

uint64_t IndexMemory::ReservedBytes() const {
  rocksdb::DB* database = nullptr;
  uint64_t bytes = 0;
  {
    const MutexLock lock(mutex_);
    if (database_ == nullptr || resident_bytes_ <= kUnreservedIndexBytes) return 0;
    database = database_;
  }
  LiveTables live;
  database->GetLiveFilesMetaData(&live);
  const MutexLock lock(mutex_);
  for (const rocksdb::LiveFileMetaData& file : live) {
    if (const Table* table = Find(file)) bytes += table->resident_bytes;
  }
  return resident_bytes_ - std::min(resident_bytes_, bytes + kUnreservedIndexBytes);
}

void IndexMemory::Add(const std::string& path, const rocksdb::TableProperties& properties) {
  const bool paged = properties.index_partitions != 0;
  const double filter_bytes = static_cast<double>(properties.num_entries) * filter_bits_ / 8;
  const Table table{
      .ordinary_bytes = properties.index_size + static_cast<uint64_t>(filter_bytes),
      .resident_bytes = properties.filter_size +
                        (paged ? properties.top_level_index_size : properties.index_size),
      .paged = paged,
      .filtered = properties.filter_size != 0};
  if (!tables_.emplace(IndexedFileName(path), table).second) return;
  ordinary_bytes_ += table.ordinary_bytes;
  resident_bytes_ += table.resident_bytes;
  if (paged) ++paged_tables_;
}

const IndexMemory::Table* IndexMemory::Find(const rocksdb::LiveFileMetaData& file) const {
  const auto found = tables_.find(file.relative_filename);
  return found != tables_.end() ? &found->second : nullptr;
}

void IndexMemory::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (!info.status.ok() || info.file_size == 0 || !IsCompactedFamily(info.cf_name)) return;
  const MutexLock lock(mutex_);
  Add(info.file_path, info.table_properties);
}

// A compaction may have removed the table before this is reported.
void IndexMemory::OnExternalFileIngested(rocksdb::DB* database,
                                         const rocksdb::ExternalFileIngestionInfo& info) {
  if (!IsCompactedFamily(info.cf_name)) return;
  const MutexLock lock(mutex_);
  if (database->GetEnv()->FileExists(info.internal_file_path).IsNotFound()) return;
  Add(info.internal_file_path, info.table_properties);
  RequestReview();
}

void IndexMemory::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  const MutexLock lock(mutex_);
  const auto found = tables_.find(IndexedFileName(info.file_path));
  if (found == tables_.end()) return;
  const Table& table = found->second;
  HF_CHECK(table.ordinary_bytes <= ordinary_bytes_ && table.resident_bytes <= resident_bytes_);
  ordinary_bytes_ -= table.ordinary_bytes;
  resident_bytes_ -= table.resident_bytes;
  if (table.paged) --paged_tables_;
  tables_.erase(found);
  RequestReview();
}

void IndexMemory::RequestReview() {
  if (std::max(ordinary_bytes_, resident_bytes_) <= share_) {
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
  database.GetLiveFilesMetaData(&live);
  ChooseLayout(live);
  const rocksdb::LiveFileMetaData* file = TableToRewrite(live);
  if (file == nullptr || Clock::now() < retry_at_) return;
  retry_pause_ = Rewrite(database, *file)
                     ? std::chrono::seconds(0)
                     : std::min(2 * retry_pause_ + std::chrono::seconds(1), kLongestPause);
  retry_at_ = Clock::now() + retry_pause_;
}

// The upper levels keep their filters as far as these fit. They have the fewest keys, and every
// lookup passes through them.
void IndexMemory::ChooseLayout(const LiveTables& live) {
  const MutexLock lock(mutex_);
  std::map<int, uint64_t> bytes_by_level;
  for (const rocksdb::LiveFileMetaData& file : live) {
    if (const Table* table = Find(file))
      bytes_by_level[file.level] += std::max(table->ordinary_bytes, table->resident_bytes);
  }
  uint64_t bytes = 0;
  int first = kAllLevelsFiltered;
  for (const auto& [level, level_bytes] : bytes_by_level) {
    bytes += level_bytes;
    if (bytes > share_) first = std::min(first, level);
  }
  first_unfiltered_->store(first);
}

// Returns null if the tables fit, or if no rewrite would help now.
const rocksdb::LiveFileMetaData* IndexMemory::TableToRewrite(const LiveTables& live) const {
  const MutexLock lock(mutex_);
  uint64_t resident_bytes = 0;
  const rocksdb::LiveFileMetaData* best = nullptr;
  std::pair<int, uint64_t> best_rank;
  for (const rocksdb::LiveFileMetaData& file : live) {
    const Table* table = Find(file);
    if (table == nullptr) continue;
    resident_bytes += table->resident_bytes;
    const bool shrinks = table->filtered && file.level >= first_unfiltered_->load();
    const std::pair rank(file.level, table->resident_bytes);
    if (!shrinks || file.being_compacted || rank <= best_rank) continue;
    best = &file;
    best_rank = rank;
  }
  return resident_bytes > share_ ? best : nullptr;
}

// Returns false if the table was read in vain. A table that is busy or lacks room costs nothing.
bool IndexMemory::Rewrite(rocksdb::DB& database, const rocksdb::LiveFileMetaData& file) const {
  // The checkpoint keeps the old table, and the last of the disk is needed to delete data.
  constexpr uint64_t kRoomPerTableByte = 8;
  uint64_t room = 0;
  if (!database.GetEnv()->GetFreeSpace(file.directory, &room).ok() ||
      room < file.size * kRoomPerTableByte)
    return true;
  const auto family =
      std::ranges::find(families_, file.column_family_name, &rocksdb::ColumnFamilyHandle::GetName);
  HF_CHECK(family != families_.end());
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // This selects the level's own.
  const rocksdb::Status status = database.CompactFiles(options, *family, {file.name}, file.level);
  return status.ok() || status.IsAborted() || status.IsInvalidArgument();
}

}  // namespace holdfast::snapshot
