// A table of rows stores this summary of itself in its properties (formats.md, "Compression").
//
// RocksDB owns the collectors, and the compressor outlives them. Any thread may call the functions.
// It is private to snapshot/.
#pragma once

#include <rocksdb/table_properties.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>

#include "snapshot/format/block_compressor.h"

namespace holdfast::snapshot {

struct RowSummary {
  // The rows that are in their final form take this much in uncompressed blocks.
  uint64_t finished_bytes = 0;
  // Compressing these blocks saves about this much.
  uint64_t block_saving_bytes = 0;
  // The rows that are to get zstd later take this much.
  uint64_t unfinished_bytes = 0;
  bool has_compressed_blocks = false;
  // It is null if the property is invalid, so that the table may use any dictionary.
  std::optional<std::set<uint32_t>> dictionaries = std::set<uint32_t>();
};

// With a null compressor, the saving is not estimated.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> RowSummaryCollectors(
    BlockCompressor* blocks);
// For a table of an earlier version, it estimates what the rows will take once they are packed.
RowSummary SummaryOfRows(const rocksdb::TableProperties& properties);

}  // namespace holdfast::snapshot
