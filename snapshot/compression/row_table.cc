#include "snapshot/compression/row_table.h"

#include <rocksdb/table.h>

#include <chrono>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compression/row_compression.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

rocksdb::Options OptionsForNextRowTable(const RocksHandles& rocks, RowCompression& compression) {
  compression.Review();
  return compression.Configured(OptionsForRows(rocks, rocks.landing));
}

}  // namespace

rocksdb::Options OptionsForRows(const RocksHandles& rocks, rocksdb::Options options) {
  if (rocks.row_collectors != nullptr)
    options.table_properties_collector_factories.push_back(rocks.row_collectors);
  const auto* shared = options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  HF_CHECK(shared != nullptr);
  rocksdb::BlockBasedTableOptions table = *shared;
  table.block_size = kRowBlockBytes;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

RowTableWriter::RowTableWriter(const RocksHandles& rocks, RowCompression& compression,
                               RowCodec& codec, std::string path)
    : path_(std::move(path)),
      compression_(compression),
      file_(rocksdb::EnvOptions(rocks.options), OptionsForNextRowTable(rocks, compression),
            rocks.family(kRows), false),
      packer_(codec) {}

Status RowTableWriter::Checked(const rocksdb::Status& status) const {
  return status.ok() ? Status() : FromRocks(status, "writing " + path_);
}

Status RowTableWriter::Open() {
  compression_.NoteWriting(std::chrono::steady_clock::now(), was_hurried_);
  return Checked(file_.Open(path_));
}

Status RowTableWriter::Put(std::string_view place, std::string_view row) {
  return Checked(
      file_.Put(ToSlice(place), ToSlice(packer_.Pack(place, row, hurried_).value_or(row))));
}

Status RowTableWriter::Erase(std::string_view place) {
  return Checked(file_.Delete(ToSlice(place)));
}

Status RowTableWriter::Finish() {
  compression_.NoteWriting(std::chrono::steady_clock::now(), was_hurried_);
  return Checked(file_.Finish());
}

}  // namespace holdfast::snapshot
