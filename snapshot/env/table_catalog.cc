#include "snapshot/env/table_catalog.h"

#include <rocksdb/metadata.h>
#include <rocksdb/statistics.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// Returns 0, which RocksDB does not use, for any other file than a table.
uint64_t NumberOfTableFile(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  uint64_t number = 0;
  const char* end = std::from_chars(name.begin(), name.end(), number).ptr;
  return std::string_view(end, name.end()) == ".sst" ? number : 0;
}

size_t IndexOfFamily(const std::string& name) {
  return static_cast<size_t>(std::ranges::find(kFamilyNames, name) - kFamilyNames.begin());
}

// Tables of expiry hints may have filters, but those are not loaded.
TableContents ContentsOfTable(size_t family, const rocksdb::TableProperties& properties) {
  constexpr uint64_t kSequenceBytes = 8;  // RocksDB counts these with each key.
  if (family == TableCatalog::kPieces) return {};
  const uint64_t key_bytes =
      properties.raw_key_size -
      std::min(properties.raw_key_size, kSequenceBytes * properties.num_entries);
  const bool paged = properties.index_partitions != 0;
  const bool has_filters = HasFilters(static_cast<Family>(family));
  const uint64_t filter_bytes = has_filters ? properties.filter_size : 0;
  const bool shrinks = has_filters ? filter_bytes != 0 : !paged && properties.num_data_blocks > 1;
  return {.entries = properties.num_entries,
          .deletions = properties.num_deletions,
          .filterable_entries = has_filters ? properties.num_entries : 0,
          .raw_bytes = key_bytes + properties.raw_value_size,
          .key_bytes = key_bytes,
          .index_bytes = properties.index_size,
          .resident_bytes =
              filter_bytes + (paged ? properties.top_level_index_size : properties.index_size),
          .paged_tables = paged ? 1U : 0U,
          .shrinkable_tables = shrinks ? 1U : 0U};
}

void AddToSum(TableCatalog::Sum& sum, const TableCatalog::Table& table) {
  ++sum.tables;
  sum.bytes += table.bytes;
  sum.contents.Add(table.contents);
}

}  // namespace

void TableContents::Add(const TableContents& other) {
  entries += other.entries;
  deletions += other.deletions;
  filterable_entries += other.filterable_entries;
  raw_bytes += other.raw_bytes;
  key_bytes += other.key_bytes;
  index_bytes += other.index_bytes;
  resident_bytes += other.resident_bytes;
  paged_tables += other.paged_tables;
  shrinkable_tables += other.shrinkable_tables;
}

void TableContents::Subtract(const TableContents& other) {
  HF_CHECK(other.entries <= entries && other.resident_bytes <= resident_bytes);
  HF_CHECK(other.index_bytes <= index_bytes && other.paged_tables <= paged_tables);
  entries -= other.entries;
  deletions -= other.deletions;
  filterable_entries -= other.filterable_entries;
  raw_bytes -= other.raw_bytes;
  key_bytes -= other.key_bytes;
  index_bytes -= other.index_bytes;
  resident_bytes -= other.resident_bytes;
  paged_tables -= other.paged_tables;
  shrinkable_tables -= other.shrinkable_tables;
}

void TableCatalog::Subscribe(std::function<void()> removed_or_ingested) {
  HF_CHECK(database_ == nullptr && !removed_or_ingested_);
  removed_or_ingested_ = std::move(removed_or_ingested);
}

void TableCatalog::Attach(rocksdb::DB& database,
                          std::span<rocksdb::ColumnFamilyHandle* const> handles) {
  HF_CHECK(database_ == nullptr && handles.size() >= kFamilies && handles.size() <= kPieces + 1);
  database_ = &database;
  handles_.assign(handles.begin(), handles.end());
  statistics_ = database.GetDBOptions().statistics;
}

void TableCatalog::ReadProperties() {
  HF_CHECK(handles_.size() == kPieces + 1);
  // With the lock, the deletion of a table cannot be reported before the table is added.
  const MutexLock lock(files_mutex_);
  for (size_t family = 0; family <= kPieces; ++family) {
    rocksdb::TablePropertiesCollection tables;
    // Whoever needs a table that cannot be read gets the error.
    if (family != kPieces)
      database_->GetPropertiesOfAllTables(handles_[family], &tables).PermitUncheckedError();
    std::unordered_map<uint64_t, TableContents> contents;
    for (const auto& [path, properties] : tables)
      contents.emplace(NumberOfTableFile(path), ContentsOfTable(family, *properties));
    rocksdb::ColumnFamilyMetaData metadata;
    database_->GetColumnFamilyMetaData(handles_[family], &metadata);
    for (const rocksdb::LevelMetaData& level : metadata.levels) {
      for (const rocksdb::SstFileMetaData& table : level.files)
        AddFile(table.file_number, {table.size, contents[table.file_number]});
    }
    ++events_[family];
  }
}

// RocksDB fails only for a name that it does not know.
uint64_t TableCatalog::Property(size_t family, const std::string& name) const {
  HF_CHECK(family < handles_.size());
  uint64_t value = 0;
  const bool is_known = database_->GetIntProperty(handles_[family], name, &value);
  HF_CHECK(is_known);
  return value;
}

uint64_t TableCatalog::VersionOf(size_t family) const {
  return Property(family, rocksdb::DB::Properties::kCurrentSuperVersionNumber);
}

uint64_t TableCatalog::Version() const {
  uint64_t version = 0;
  for (size_t family = 0; family < handles_.size(); ++family) version += VersionOf(family);
  return version;
}

// Each stamp is read before its value, so a change in between only causes one more update.
std::shared_ptr<const TableCatalog::List> TableCatalog::Of(Family family) const {
  // No event marks the moment at which a failed compaction releases its tables.
  constexpr std::chrono::milliseconds kLifetimeWhileCompacting{100};
  HF_CHECK(family < kFamilies);
  const MutexLock lock(cache_mutex_);
  const uint64_t stamp = VersionOf(family) + events_[family].load();
  auto& cached = lists_[family];
  if (cached.IsValid(stamp)) return cached.value;
  cached = {.value = std::make_shared<const List>(ListFamily(family)), .stamp = stamp};
  if (cached.value->compacting_bytes > 0) cached.expires = Clock::now() + kLifetimeWhileCompacting;
  return cached.value;
}

TableCatalog::List TableCatalog::ListFamily(Family family) const {
  rocksdb::ColumnFamilyMetaData metadata;
  database_->GetColumnFamilyMetaData(handles_[family], &metadata);
  List list;
  list.tables.reserve(metadata.file_count);
  const MutexLock lock(files_mutex_);
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const auto found = files_.find(file.file_number);
      const Table table{
          .number = file.file_number,
          .bytes = file.size,
          .level = level.level,
          .is_compacting = file.being_compacted,
          .contents = found != files_.end() ? found->second.contents : TableContents()};
      list.tables.push_back(table);
      AddToSum(list.all, table);
      if (&level == &metadata.levels.front()) AddToSum(list.newest, table);
      if (&level == &metadata.levels.back()) AddToSum(list.bottom, table);
      list.largest_bytes = std::max(list.largest_bytes, table.bytes);
      if (table.is_compacting) list.compacting_bytes += table.bytes;
    }
  }
  HF_CHECK(list.newest.bytes + list.bottom.bytes <= list.all.bytes);
  return list;
}

// This costs much less than a new list.
uint64_t TableCatalog::DiskBytes(size_t family) const {
  HF_CHECK(family <= kPieces);
  const MutexLock lock(cache_mutex_);
  const uint64_t stamp = VersionOf(family);
  Cached<uint64_t>& cached = disk_bytes_[family];
  if (!cached.IsValid(stamp))
    cached = {.value = Property(family, rocksdb::DB::Properties::kLiveSstFilesSize),
              .stamp = stamp};
  return cached.value;
}

// RocksDB closes a table only when it opens another one or removes the table. It counts an opening
// before it has read the index, so the memory is measured once more a little later.
uint64_t TableCatalog::ReaderBytes() const {
  constexpr std::chrono::seconds kLongestOpening{1};
  HF_CHECK(statistics_ != nullptr);
  const MutexLock lock(cache_mutex_);
  const uint64_t stamp = Version() + statistics_->getTickerCount(rocksdb::NO_FILE_OPENS);
  if (reader_bytes_.IsValid(stamp)) return reader_bytes_.value;
  const bool has_changed = reader_bytes_.stamp != stamp;
  reader_bytes_ = {.stamp = stamp};
  if (has_changed) reader_bytes_.expires = Clock::now() + kLongestOpening;
  for (size_t family = 0; family < handles_.size(); ++family) {
    reader_bytes_.value += Property(family, rocksdb::DB::Properties::kEstimateTableReadersMem) +
                           Property(family, rocksdb::DB::Properties::kCurSizeAllMemTables);
  }
  return reader_bytes_.value;
}

uint64_t TableCatalog::BytesOfFiles() const {
  const MutexLock lock(files_mutex_);
  return bytes_of_files_;
}

TableContents TableCatalog::ContentsOfFiles() const {
  const MutexLock lock(files_mutex_);
  return contents_of_files_;
}

bool TableCatalog::IsFinished(std::string_view name) const {
  const MutexLock lock(files_mutex_);
  return files_.contains(NumberOfTableFile(name));
}

void TableCatalog::AddFile(uint64_t number, const File& file) {
  if (number == 0 || !files_.emplace(number, file).second) return;
  bytes_of_files_ += file.bytes;
  contents_of_files_.Add(file.contents);
  has_paged_tables_.store(contents_of_files_.paged_tables != 0);
}

void TableCatalog::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (!info.status.ok() || info.file_size == 0) return;
  const MutexLock lock(files_mutex_);
  AddFile(NumberOfTableFile(info.file_path),
          {info.file_size, ContentsOfTable(IndexOfFamily(info.cf_name), info.table_properties)});
}

// The table is in use before this is reported, and a compaction may even have removed it.
void TableCatalog::OnExternalFileIngested(rocksdb::DB* database,
                                          const rocksdb::ExternalFileIngestionInfo& info) {
  const size_t family = IndexOfFamily(info.cf_name);
  {
    const MutexLock lock(files_mutex_);
    const std::string& path = info.internal_file_path;
    uint64_t bytes = 0;
    rocksdb::Env& env = *database->GetEnv();
    if (!env.GetFileSize(path, &bytes).ok() && env.FileExists(path).IsNotFound()) return;
    AddFile(NumberOfTableFile(path), {bytes, ContentsOfTable(family, info.table_properties)});
  }
  ++events_[family];
  if (family != kPieces && removed_or_ingested_) removed_or_ingested_();
}

void TableCatalog::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  {
    const MutexLock lock(files_mutex_);
    const auto removed = files_.extract(NumberOfTableFile(info.file_path));
    if (removed.empty()) return;
    const File& file = removed.mapped();
    HF_CHECK(file.bytes <= bytes_of_files_);
    bytes_of_files_ -= file.bytes;
    if (file.contents.index_bytes == 0) return;
    contents_of_files_.Subtract(file.contents);
    has_paged_tables_.store(contents_of_files_.paged_tables != 0);
  }
  if (removed_or_ingested_) removed_or_ingested_();
}

// Unlike OnCompactionBegin, this is also called for CompactFiles.
void TableCatalog::OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& info) {
  ++events_[IndexOfFamily(info.cf_name)];
}

}  // namespace holdfast::snapshot
