// Opens and closes the RocksDB database of a live tier or of a checkpoint, and owns all parts of
// the tier. The code of the lower folders gets only the RowDatabase or the RocksHandles in it.
//
// LiveTier or the reader of a checkpoint owns it. Any thread may use an open database. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/statistics.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/compaction/compaction_limiter.h"
#include "snapshot/compaction/full_compaction.h"
#include "snapshot/compaction/index_memory.h"
#include "snapshot/compaction/merge_mode.h"
#include "snapshot/compaction/merge_speed.h"
#include "snapshot/compaction/replaced_tables.h"
#include "snapshot/compaction/table_splitter.h"
#include "snapshot/env/low_priority.h"
#include "snapshot/env/timer_thread.h"
#include "snapshot/format/live_tier_types.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/rocks_pieces.h"
#include "snapshot/rocks/expiry_tracker.h"
#include "snapshot/rocks/hint_buffer.h"
#include "snapshot/rocks/ingestion_lock.h"
#include "snapshot/rocks/known_references.h"
#include "snapshot/rocks/sweep_debt.h"
#include "snapshot/rows/list_read_ahead.h"
#include "snapshot/rows/row_database.h"

namespace holdfast::snapshot {

class LevelZeroMerger;
class OpenFileBudget;
class PieceCleaner;
class PieceFamily;
class TableRepairs;
class TableSizing;

struct TierDatabase : RowDatabase {
  // The tier starts with the contents of the checkpoint. Other files in its directory are removed.
  static Result<std::unique_ptr<TierDatabase>> Open(const LiveTierOptions& options);
  // Changes nothing in the directory, and the caller must not write. It is meant for reading each
  // row once, so it loads no filters and keeps little in memory.
  static Result<std::unique_ptr<TierDatabase>> OpenForReading(const std::string& directory);
  TierDatabase();
  ~TierDatabase();

  // Reads the chunks of a string that lies outside its row. It fails with kCorruption if they do
  // not match the header.
  using TakePiece = std::function<Status(std::string_view piece)>;
  Status ReadPieces(const ColdHeader& header, const TakePiece& take,
                    bool only_cached = false) const;
  // Reads a value for which IsShortAndSeparate is true, and changes the header into that of a row
  // which holds the value. See RocksPieces::ReadSeparate.
  Result<std::string> ReadIntoRow(ColdHeader& header, bool only_cached = false) const;
  // Returns the row as it is, unless its value is short and separate. The result then holds the
  // value, which lies in `buffer`.
  Result<ColdRow> WithShortValue(ColdRow row, std::string& buffer) const;
  // Returns about how much a value takes on disk, apart from its row.
  uint64_t BytesOutsideRow(const ColdHeader& header) const;
  uint64_t NewValueId();
  // Returns an id that is also the first of so many new piece numbers (N11). The caller holds the
  // numbering mutex.
  uint64_t NewStringId(uint64_t chunks);
  // Takes the ingestion lock, and flushes the buffer of expiry hints.
  Status FlushHints();
  // Lists the tables of all column families except that of pieces, which keeps its own list.
  ReplacedTables::Tables LiveTables() const;

  // The order of the members matters, because each may use those above it until it is destroyed.
  std::shared_ptr<rocksdb::Statistics> statistics;
  std::shared_ptr<CompactionLimiter> limiter;
  std::unique_ptr<TableRepairs> repairs;  // It is null in a database that is only read.
  MergeMode merge_mode{*this};
  std::shared_ptr<TableSplitter> splitter = std::make_shared<TableSplitter>();
  ReplacedTables replaced_tables;
  MergeSpeed merge_speed;  // The RangeCleaner records its merges here.
  // The catalog had this version when `replaced_tables` last got the live tables.
  std::atomic<uint64_t> version_at_last_look{UINT64_MAX};
  // The spill log had been flushed so often when the stale rows were last counted.
  std::atomic<uint64_t> flushes_at_row_count{UINT64_MAX};
  std::atomic<bool> compacts_piecewise{false};  // A RangeCleaner::Pass exists.
  std::atomic<bool> spilling{false};            // See LiveTier::SetSpilling.
  std::unique_ptr<LowPriorityThread> writer;    // It writes the files that land.
  TimerThread timer;
  std::unique_ptr<PieceFamily> piece_family;
  std::unique_ptr<rocksdb::DB> owned_db;  // RocksHandles::db points to it.
  std::atomic<uint64_t> next_value_id{1};
  SweepDebt sweep_debt;
  std::atomic<uint64_t> values_freed{0};
  std::unique_ptr<FullCompaction> full_compaction;
  std::shared_ptr<RocksPieces> pieces;
  std::unique_ptr<GarbageLedger> garbage;
  KnownReferences known_references;
  ExpiryTracker expiry;
  HintBuffer hint_buffer;
  ListReadAhead list_read_ahead;
  std::unique_ptr<PieceCleaner> piece_cleaner;  // It is null in a database that is only read.
  std::atomic<uint64_t> piece_bytes_landed{0};
  std::atomic<uint64_t> piece_and_string_bytes_landed{0};
  IngestionLock ingestion_lock;
  // A landing holds it from the numbering of its pieces to their ingestion. It is taken first.
  std::mutex numbering_mutex;
  // These three are null in a database that is only read.
  std::unique_ptr<LevelZeroMerger> level_zero_merger;
  std::unique_ptr<TableSizing> table_sizing;
  std::unique_ptr<OpenFileBudget> open_files;

 private:
  // `has_failed` means that an earlier attempt could not open the tables.
  static Result<std::unique_ptr<TierDatabase>> TryOpen(const LiveTierOptions& options,
                                                       bool has_failed);
  Status PrepareOpening(const LiveTierOptions& tier_options);
  Status FinishOpening(const LiveTierOptions& tier_options);
  std::unique_ptr<TableRepairs> NewRepairs(const LiveTierOptions& tier_options,
                                           const std::shared_ptr<rocksdb::FileSystem>& disk);
  std::vector<rocksdb::ColumnFamilyDescriptor> Descriptors() const;
  Status Opened(const rocksdb::Status& status, std::unique_ptr<rocksdb::DB> opened,
                const std::vector<rocksdb::ColumnFamilyHandle*>& handles);
  Status CheckLastChunk(const ColdHeader& header) const;
  Status ReadFromChunks(const ColdHeader& header, const TakePiece& take) const;
  void StartLevelZeroMerger(uint64_t range_bytes);
  void FindNextValueId();
  Status OpenPieces();
};

}  // namespace holdfast::snapshot
