// Decides how the tables of rows are compressed as a whole, from the summaries of those that exist.
//
// - Blocks are normally not compressed. If the rows are so short that their keys take much of the
//   space, or if they resemble each other more than a dictionary can use, new tables get zstd
//   blocks. That is not worth the slower reads if most data lies outside the rows.
// - Compactions pack the rows that are still plain. They also give zstd to the rows that were
//   written in a hurry, unless writers are still waiting.
// - When no table has been written for a while, it asks for a compaction that saves enough.
//
// The tier's database owns it, and RocksDB tells it of each table. The codec outlives both. Any
// thread may call it. An error only leaves the compression as it was. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "engine/support/mutex.h"
#include "snapshot/compression/row_codec.h"
#include "snapshot/compression/row_summary.h"

namespace holdfast::snapshot {

class RowCompression final : public rocksdb::EventListener {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::seconds kIdleAfter{3};
  static constexpr std::chrono::seconds kPauseBetweenRequests{30};

  // Until Attach has seen the tables of a checkpoint, compactions compress blocks.
  RowCompression(RowCodec& codec, bool has_checkpoint)
      : codec_(codec), compresses_blocks_(has_checkpoint) {}

  // Completes the options for the column family, or for a table that is going to be ingested.
  rocksdb::Options Configured(rocksdb::Options options);
  // Reads the summaries of the tables, and removes the dictionaries that none of them uses. Call it
  // once, before a table is written. `database` outlives all later calls of the two that follow.
  void Attach(rocksdb::DB& database, rocksdb::ColumnFamilyHandle* rows);
  // Turns the compression of blocks on or off if the tables call for that. It may wait for RocksDB.
  void Review();
  // Call it from time to time. Returns true if the caller should now compact all rows.
  bool Maintain(Time now);
  // The values that lie outside their rows take so much on disk.
  void SetBytesOutsideRows(uint64_t bytes) { bytes_outside_rows_.store(bytes); }
  // The writer of a table calls it at the beginning and at the end.
  void NoteWriting(Time now, bool hurried);

  const char* Name() const override { return "holdfast::RowCompression"; }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB*,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  class Filters;
  struct Totals {
    uint64_t finished_bytes = 0;
    uint64_t block_saving_bytes = 0;
    uint64_t unused_saving_bytes = 0;  // This part is in tables with uncompressed blocks.
    uint64_t unfinished_bytes = 0;
  };

  void AddTable(const std::string& path, const RowSummary& summary) HF_REQUIRES(mutex_);
  Totals totals() const;
  bool WasHurriedRecently(Time now) const;

  RowCodec& codec_;
  std::atomic<bool> is_attached_{false};
  std::atomic<bool> compresses_blocks_;
  std::atomic<uint64_t> bytes_outside_rows_{0};

  mutable Mutex mutex_;
  std::map<std::string, Totals> tables_ HF_GUARDED_BY(mutex_);  // The key is the file's name.
  Totals totals_ HF_GUARDED_BY(mutex_);
  Time idle_from_ HF_GUARDED_BY(mutex_);
  Time unhurried_from_ HF_GUARDED_BY(mutex_);
  Time next_request_ HF_GUARDED_BY(mutex_);

  // It is held while RocksDB changes the options, so RocksDB's threads never take it.
  Mutex options_mutex_;
  rocksdb::DB* database_ HF_GUARDED_BY(options_mutex_) = nullptr;
  rocksdb::ColumnFamilyHandle* rows_ HF_GUARDED_BY(options_mutex_) = nullptr;
};

}  // namespace holdfast::snapshot
