#include "snapshot/sstable/spare_filters.h"

#include <algorithm>
#include <string_view>

#include "engine/support/file_name.h"
#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/key_filter.h"
#include "snapshot/sstable/table_checksum.h"
#include "snapshot/sstable/table_switch.h"

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kMostSparedTableBytes = uint64_t{4} << 20;
constexpr uint64_t kSpareFiltersBudgetBytes = uint64_t{64} << 10;

// It covers what the manifest says about the table, so the copy does not pass for another table's.
uint32_t SpareFilterChecksum(const TableFacts& table, std::string_view filter) {
  std::string covered;
  for (const uint64_t number : {table.bytes, table.smallest_sequence, table.largest_sequence})
    AppendVarint(covered, number);
  for (const std::string* text : {&table.name, &table.smallest_key, &table.largest_key}) {
    AppendVarint(covered, text->size());
    covered += *text;
  }
  covered += filter;
  return TableBlockChecksum(covered, 0);
}

}  // namespace

void SpareFilters::Load(const std::string& checkpoint, std::span<const TableFacts> tables) {
  std::string stored;
  rocksdb::ReadFileToString(&files_->disk(), checkpoint + '/' + kSpareFiltersFile, &stored)
      .PermitUncheckedError();
  std::map<std::string, std::string> saved;
  ParseBlock(stored,
             [&](std::string_view name, std::string_view copy) { saved.emplace(name, copy); });
  for (const TableFacts& table : tables) {
    if (table.family != kRows) continue;
    const std::string_view copy = saved[table.name];
    const std::string_view filter = copy.substr(std::min(copy.size(), sizeof(uint32_t)));
    uint64_t checksum = 0;
    if (ByteParser(copy).Fixed(checksum, sizeof(uint32_t)) &&
        checksum == SpareFilterChecksum(table, filter)) {
      Keep(table.name, std::string(filter));
    } else if (table.bytes <= kMostSparedTableBytes) {
      const auto bytes = TableBytes::Open(files_->disk(), files_->PathOf(table.name));
      CopyFrom(table.name, *bytes, ReadTableLayout(*bytes, table));
    }
  }
}

void SpareFilters::Save(rocksdb::Env& env, const std::string& checkpoint,
                        std::span<const TableFacts> tables) const {
  constexpr uint64_t kLeastRoomBytes = uint64_t{16} << 20;
  std::map<std::string, std::string> copies;
  for (const TableFacts& table : tables) {
    const std::string filter = Find(table);
    if (filter.empty()) continue;
    AppendFixed(copies[table.name], SpareFilterChecksum(table, filter), sizeof(uint32_t));
    copies[table.name] += filter;
  }
  uint64_t room = 0;
  if (copies.empty() || (env.GetFreeSpace(checkpoint, &room).ok() && room < kLeastRoomBytes))
    return;
  TableBlockBuilder block(/*restart_interval=*/1);
  for (const auto& [name, copy] : copies) block.Add(name, copy);
  // RocksDB removes the file if it cannot write it.
  rocksdb::WriteStringToFile(&env, block.Finish(), checkpoint + '/' + kSpareFiltersFile)
      .PermitUncheckedError();
}

std::string SpareFilters::Find(const TableFacts& table) const {
  const MutexLock lock(mutex_);
  const auto found = filters_.find(table.name);
  if (found == filters_.end() || !FilterMayHave(found->second, table.smallest_key) ||
      !FilterMayHave(found->second, table.largest_key))
    return {};
  HF_CHECK(table.family == kRows);
  return found->second;
}

void SpareFilters::OnExternalFileIngested(rocksdb::DB* /*database*/,
                                          const rocksdb::ExternalFileIngestionInfo& info) {
  if (info.cf_name == kFamilyNames[kRows])
    CopyFromNewTable(info.internal_file_path, info.table_properties);
}

void SpareFilters::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok() && info.cf_name == kFamilyNames[kRows])
    CopyFromNewTable(info.file_path, info.table_properties);
}

void SpareFilters::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  Forget(FileNameOf(info.file_path));
}

void SpareFilters::CopyFromNewTable(const std::string& path,
                                    const rocksdb::TableProperties& properties) {
  if (properties.filter_size == 0 || properties.data_size > kMostSparedTableBytes) return;
  const auto bytes = TableBytes::Open(files_->disk(), path);
  CopyFrom(FileNameOf(path), *bytes, ReadTableLayout(*bytes, bytes->size()));
}

void SpareFilters::CopyFrom(const std::string& name, TableBytes& bytes, const TableLayout& layout) {
  if (!layout.damage.empty() || !layout.filter) return;
  Keep(name,
       UnpackBlock(bytes.Read(layout.filter->at, layout.filter->stored_bytes())).value_or(""));
  // A compaction may have deleted the table before its copy was kept.
  if (files_->disk().FileExists(files_->PathOf(name), {}, nullptr).IsNotFound()) Forget(name);
}

// The largest filters go first, because one of them takes the room of many small ones.
void SpareFilters::Keep(const std::string& name, std::string filter) {
  const MutexLock lock(mutex_);
  if (filter.empty() || filters_.contains(name)) return;
  bytes_ += filter.size();
  filters_.emplace(name, std::move(filter));
  while (bytes_ > kSpareFiltersBudgetBytes) {
    HF_CHECK(!filters_.empty());
    const auto largest =
        std::ranges::max_element(filters_, {}, [](const auto& kept) { return kept.second.size(); });
    bytes_ -= largest->second.size();
    filters_.erase(largest);
  }
}

void SpareFilters::Forget(const std::string& name) {
  const MutexLock lock(mutex_);
  const auto forgotten = filters_.extract(name);
  if (forgotten.empty()) return;
  HF_CHECK(bytes_ >= forgotten.mapped().size());
  bytes_ -= forgotten.mapped().size();
}

}  // namespace holdfast::snapshot
