// RocksDB as the live tier uses it: its options, its column families, its errors as ours. Private
// to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/statistics.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/compaction/compaction_limiter.h"
#include "snapshot/compaction/full_compaction.h"
#include "snapshot/compaction/index_memory.h"
#include "snapshot/compaction/replaced_tables.h"
#include "snapshot/compaction/table_cuts.h"
#include "snapshot/compression/row_codec.h"
#include "snapshot/compression/row_compression.h"
#include "snapshot/env/background_errors.h"
#include "snapshot/env/low_priority.h"
#include "snapshot/env/memory_files.h"
#include "snapshot/env/own_threads.h"
#include "snapshot/env/timer_thread.h"
#include "snapshot/pieces/rocks_pieces.h"
#include "snapshot/rocks/expiry_tracker.h"
#include "snapshot/rocks/known_references.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast::snapshot {

// Stored on disk: never renumber, never rename (kFamilyNames). These are the families that RocksDB
// compacts. The family of pieces is managed by PieceFamily.
enum Family : size_t { kRows, kChunks, kExpiries, kReferences, kFamilies };
inline constexpr std::array<const char*, kFamilies> kFamilyNames = {"default", "chunks", "expiries",
                                                                    "references"};

// Stale rows may take so much disk, in parts of that of those that count, and as much of the
// filters' memory. Less would mean to write all rows again more often.
inline constexpr unsigned kStalePercent = 150;

Status FromRocks(const rocksdb::Status& status, std::string_view doing);
// The error of a deletion that has to wait for a snapshot (TierDatabase::MayDelete).
inline std::unexpected<Error> SnapshotIsLinking() {
  return MakeError(ErrorCode::kBusy, "a snapshot is linking the tables of the cold tier");
}

inline rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// 8 bytes, big-endian.
std::string BigEndianKey(uint64_t value, std::string_view rest = {});
uint64_t FromBigEndian(std::string_view bytes);

class PieceCleaner;
class PieceFamily;
class SpillLog;
class TableRepairs;

rocksdb::IngestExternalFileArg FileToIngest(rocksdb::ColumnFamilyHandle* family, std::string path);

struct TierDatabase {
  // With what the checkpoint has, and nothing else that may lie in the directory.
  static Result<std::unique_ptr<TierDatabase>> Open(const LiveTierOptions& options);
  // `has_failed` means that an earlier attempt could not open the tables.
  static Result<std::unique_ptr<TierDatabase>> TryOpen(const LiveTierOptions& options,
                                                       bool has_failed);
  // Nothing in the directory is changed; nothing may be written. For looking at each row once:
  // without filters, with little in memory.
  static Result<std::unique_ptr<TierDatabase>> OpenForReading(const std::string& directory);
  TierDatabase();
  ~TierDatabase();

  rocksdb::ColumnFamilyHandle* family(Family which) const { return families[which]; }
  // Rows of spaces that were dropped may still be there. `status` is to be trusted, but for chunks.
  std::unique_ptr<rocksdb::Iterator> Iterate(Family which, const rocksdb::Slice* end,
                                             const rocksdb::Snapshot* moment = nullptr) const;
  // Of values that were freed as well; `status` is to be trusted.
  std::unique_ptr<rocksdb::Iterator> IterateAll(Family which, const rocksdb::Slice* end) const;
  // Where something stands that has a key behind `prefix`, or is to stand: version 0.1.0 did not
  // cut long names, and what it wrote so stays so.
  Result<std::string> PlaceOf(Family which, const ColdKey& key, std::string prefix = {}) const;
  // The chunks of a long value. kCorruption if they are not those that its header speaks of.
  using TakePiece = std::function<Status(std::string_view piece)>;
  Status ReadPieces(const ColdHeader& header, const TakePiece& take) const;
  uint64_t NewValueId();
  // Returns an unused path for a file that is going to be ingested.
  std::string NewLandingPath();
  // Ingests all of the files or none. Their contents replace all that was ingested before.
  Status Ingest(const std::vector<rocksdb::IngestExternalFileArg>& files);
  // N8: returns false while the rows are no evidence of what may be deleted. The caller holds the
  // landing mutex.
  bool MayDelete() const { return !frozen && !contains_damage; }
  // Every block of one table.
  Status VerifyTable(const std::string& path) const;

  // The error for a long value whose chunks are not `wanted`.
  std::unexpected<Error> NotTheValue(const ColdHeader& header, std::string_view wanted) const;
  Status Opened(const rocksdb::Status& status, rocksdb::DB* opened,
                const std::vector<rocksdb::ColumnFamilyHandle*>& handles);
  std::vector<rocksdb::ColumnFamilyDescriptor> Descriptors() const;
  void FindNextValueId();
  Status OpenPieces();

  // Once a compaction has met damage, each that takes its table in will: from now on few rows are
  // merged that need not be.
  void MergeLittle();
  void MergeAsUsual();

  uint64_t DiskBytes(Family which) const;
  uint64_t BytesBetween(Family which, std::string_view from, std::string_view end) const;
  ReplacedTables::Tables RowTables() const;
  uint64_t NewestFiles() const;  // not compacted yet, of rows or of chunks

  std::string directory;
  rocksdb::ReadOptions read;
  std::shared_ptr<RowCodec> codec = std::make_shared<RowCodec>();
  std::shared_ptr<RowCompression> row_compression;  // It is null in a database that is only read.
  std::shared_ptr<IndexMemory> index_memory;        // So is this.
  std::shared_ptr<MemoryFiles> notes;
  std::atomic<int64_t> cpu_ns{0};  // The environment's threads add to it, so it outlives them.
  std::unique_ptr<rocksdb::Env> env;
  rocksdb::Options options;
  rocksdb::Options landing;  // of the files that land
  std::shared_ptr<rocksdb::Statistics> statistics;
  std::shared_ptr<CompactionLimiter> limiter;
  std::shared_ptr<BackgroundErrors> errors;
  std::unique_ptr<TableRepairs> repairs;  // It is null in a database that is only read.
  std::mutex merging_mutex;  // It is held while `merges_little` and the options change.
  std::atomic<bool> merges_little{false};
  std::shared_ptr<TableCuts> cuts = std::make_shared<TableCuts>();
  ReplacedTables replaced_rows;
  // The spill log had been flushed so often when the stale rows were last counted.
  std::atomic<uint64_t> flushes_at_row_count{UINT64_MAX};
  std::atomic<bool> compacts_piecewise{false};
  // This thread is running a step of that compaction.
  std::atomic<std::thread::id> piecewise_thread;
  std::atomic<bool> spilling{false};          // See LiveTier::SetSpilling.
  std::unique_ptr<LowPriorityThread> writer;  // of the files that land
  TimerThread timer;
  std::unique_ptr<PieceFamily> piece_family;
  std::unique_ptr<rocksdb::DB> db;
  std::array<rocksdb::ColumnFamilyHandle*, kFamilies> families{};
  std::atomic<uint64_t> next_value_id{1};
  std::atomic<uint64_t> values_freed{0};
  std::atomic<uint64_t> next_file{1};
  std::unique_ptr<FullCompaction> full_compaction;
  std::shared_ptr<RocksPieces> pieces;
  std::unique_ptr<GarbageLedger> garbage;
  KnownReferences known_references;
  ExpiryTracker expiry;
  // These two are null in a database that is only read.
  std::unique_ptr<PieceCleaner> piece_cleaner;
  std::unique_ptr<SpillLog> spill;
  std::atomic<uint64_t> piece_bytes_landed{0};
  // Held while files are taken in: readers see a landing family by family, so whoever concludes
  // from one family what another does not have must not look in between.
  std::mutex landing_mutex;
  bool frozen = false;           // The landing mutex guards it.
  bool contains_damage = false;  // It guards this too. See DamageContainment::Begin.
  DamageLedger damage;
  // A landing holds it from the numbering of its pieces to their ingestion. It is taken first.
  std::mutex numbering_mutex;
};

}  // namespace holdfast::snapshot
