#include "snapshot/rocks/table_counters.h"

#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "holdfast/check.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/rocks_pieces.h"
#include "snapshot/rocks/ingestion_lock.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

uint64_t ValueIdAboveTables(const RocksHandles& rocks) {
  uint64_t next = 1;
  for (const TableFacts& table : ListTables(*rocks.db)) {
    if (table.family == kChunks || table.family == kReferences)
      next = std::max(next, FromBigEndian(table.largest_key) + 1);
  }
  return next;
}

// It reads the last entry of each value. If `chunks` is damaged too, the time in microseconds is
// above any number that a store can have reached.
uint64_t PieceNumberAboveChunks(const RocksHandles& rocks) {
  uint64_t next = 1;
  const auto entry = rocks.IterateAll(kChunks, nullptr);
  for (entry->SeekToLast(); entry->Valid();) {
    const std::string_view key = ToView(entry->key());
    const uint64_t value_id = FromBigEndian(key);
    const std::string first = NumberedPieceKey(value_id, 0);
    if (key.size() == first.size() && key >= first)
      next = std::max(next, FromBigEndian(key.substr(key.size() - sizeof(uint64_t))) + 1);
    HF_CHECK(key.size() > sizeof(uint64_t));
    entry->SeekForPrev(BigEndianKey(value_id));
  }
  const Status read = FromRocks(entry->status(), "looking for the highest piece number");
  if (read) return next;
  rocks.errors->Note(read.error());
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::max(next, static_cast<uint64_t>(now / std::chrono::microseconds(1)));
}

Status StorePieceCounter(RocksHandles& rocks, const RocksPieces& pieces,
                         IngestionLock& ingestion_lock) {
  const std::string path = rocks.NewLandingPath();
  // With the lock, no landing can store a higher counter that this one would replace.
  const MutexLock lock(ingestion_lock.mutex());
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(rocks.options), rocks.landing,
                              rocks.family(kReferences), false);
  rocksdb::Status status = file.Open(path);
  if (status.ok()) status = file.Put(PieceCounterKey(), BigEndianKey(pieces.NextNumber()));
  if (status.ok()) status = file.Finish();
  Status stored = FromRocks(status, "storing the number of the next piece");
  if (stored) stored = rocks.Ingest({FileToIngest(rocks.family(kReferences), path)});
  if (!stored) rocks.env->DeleteFile(path).PermitUncheckedError();
  return stored;
}

}  // namespace holdfast::snapshot
