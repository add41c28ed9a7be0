#include "snapshot/checkpoint/table_read_ahead.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kMostTablesAhead = 64;
constexpr uint64_t kMostTableBytesAhead = uint64_t{3} << 20;

uint64_t BytesAheadOf(const TableReadAhead::Table& table) {
  return std::min(table.bytes, table.head_bytes + table.tail_bytes);
}

void StartTableReads(const TableReadAhead::Table& table) {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  if (!rocksdb::FileSystem::Default()->NewRandomAccessFile(table.path, {}, &file, nullptr).ok())
    return;
  const auto start = [&file](uint64_t at, uint64_t bytes) {
    if (bytes > 0) file->Prefetch(at, bytes, {}, nullptr).PermitUncheckedError();
  };
  if (BytesAheadOf(table) == table.bytes) return start(0, table.bytes);
  start(table.bytes - table.tail_bytes, table.tail_bytes);
  start(0, table.head_bytes);
}

}  // namespace

TableReadAhead::TableReadAhead(std::vector<Table> tables) : tables_(std::move(tables)) {}

void TableReadAhead::MoveTo(size_t index) {
  HF_CHECK(first_ <= index && index <= tables_.size());
  for (; first_ < index; ++first_) {
    if (first_ < end_) started_bytes_ -= BytesAheadOf(tables_[first_]);
  }
  end_ = std::max(end_, first_);
  HF_CHECK(end_ > first_ || started_bytes_ == 0);
  for (; end_ < tables_.size() && end_ - first_ < kMostTablesAhead &&
         started_bytes_ < kMostTableBytesAhead;
       ++end_) {
    StartTableReads(tables_[end_]);
    started_bytes_ += BytesAheadOf(tables_[end_]);
  }
}

}  // namespace holdfast::snapshot
