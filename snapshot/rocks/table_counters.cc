#include "snapshot/rocks/table_counters.h"

#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <string>

#include "holdfast/check.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

uint64_t ValueIdAboveTables(const TierDatabase& database) {
  uint64_t next = 1;
  for (const TableFacts& table : ListTables(*database.db)) {
    if (table.family == kChunks || table.family == kReferences)
      next = std::max(next, FromBigEndian(table.largest_key) + 1);
  }
  return next;
}

// It reads the last entry of each value. If `chunks` is damaged too, the time in microseconds is
// above any number that a store can have reached.
uint64_t PieceNumberAboveChunks(const TierDatabase& database) {
  uint64_t next = 1;
  const auto entry = database.IterateAll(kChunks, nullptr);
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
  database.errors->Note(read.error());
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::max(next, static_cast<uint64_t>(now / std::chrono::microseconds(1)));
}

Status StorePieceCounter(TierDatabase& database) {
  HF_CHECK(database.pieces != nullptr);
  const std::string path = database.NewLandingPath();
  // With the lock, no landing can store a higher counter that this one would replace.
  const std::lock_guard lock(database.landing_mutex);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(database.options), database.landing,
                              database.family(kReferences), false);
  rocksdb::Status status = file.Open(path);
  if (status.ok())
    status = file.Put(PieceCounterKey(), BigEndianKey(database.pieces->NextNumber()));
  if (status.ok()) status = file.Finish();
  Status stored = FromRocks(status, "storing the number of the next piece");
  if (stored) stored = database.Ingest({FileToIngest(database.family(kReferences), path)});
  if (!stored) database.env->DeleteFile(path).PermitUncheckedError();
  return stored;
}

}  // namespace holdfast::snapshot
