// The live tier: where evicted and snapshotted values lie, in RocksDB. It knows rows of keys
// (space, order, name) and nothing of residency; who may write what, and when, is the engine's
// (residency.md). What was written is there for every later read, and for the next checkpoint;
// the tier itself is scratch: after a crash it is made again from a checkpoint (R14).
//
//   rows        cold key -> header and value, or value id
//   chunks      (value id, n) -> 64 KiB of an immutable long value from an earlier version
//   pieces      (number, value id) -> a page or a node of a large collection, or a chunk of a
//               separate string
//   expiries    (expiry ms, cold key): which keys may be due; a hint, the row's header decides
//   references  (value id, cold key): who may name a value; a hint as well
//
// Rows first go to the spill log (spill_log.h). Everything reaches RocksDB as sorted files that it
// takes in whole: nothing ever lies in its memtables, so a checkpoint is hard links. Nothing of the
// tier is synced, as it is made again after a crash: who makes a checkpoint syncs each file in it.
//
// Any thread may call anything; Land takes the writes of one key from one thread at a time. Calls
// read and write the disk and may take seconds: never under a shard's lock or on an I/O thread.
// Errors: kCorruption (a block's checksum, a row: with the file or the key), kNoSpace, kIoError;
// nothing has changed then.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/memory.h"
#include "holdfast/result.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/stored_value.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/live_tier_types.h"

namespace rocksdb {
class Snapshot;
}  // namespace rocksdb

namespace holdfast::snapshot {

class DamageLedger;
class TableScrub;
struct TierDatabase;

class LiveTier {
 public:
  static Result<std::unique_ptr<LiveTier>> Open(const LiveTierOptions& options);
  ~LiveTier();
  LiveTier(const LiveTier&) = delete;
  LiveTier& operator=(const LiveTier&) = delete;

  // One result per key, in their order: null if there is no row.
  Result<std::vector<std::optional<ColdValue>>> Read(std::span<const ColdKey> keys,
                                                     ReadDepth depth);
  // Reads one row as Read does with kRow, but only from the kernel's page cache, so an I/O thread
  // may call it. It fails with kUnavailable if it would have to read the disk or a long value.
  // After any error, Read gives the answer. It can still wait for RocksDB's locks: briefly after
  // the set of tables has changed, and for as long as another thread opens a table that it needs.
  Result<std::optional<ColdValue>> ReadCached(const ColdKey& key);
  // The same for several keys, with one result for each. It also reads long separate strings of up
  // to `long_bytes` in all. Such a result has a block and no value id.
  std::vector<Result<std::optional<ColdValue>>> ReadCached(std::span<const ColdKey> keys,
                                                           uint64_t long_bytes = 0);
  // Whether another thread is opening a table, so that a read from the page cache might wait for
  // it.
  bool IsOpeningTable() const;
  // Asks the disk for the separate strings that the headers name, and does not wait for them.
  // Returns true if the page cache had them all.
  bool StartReading(std::span<const ColdHeader> headers);
  // The value of a row that Read found with kRow to be long. Null: the key has no row any more. May
  // take as long as half a gigabyte takes.
  Result<std::optional<ColdValue>> ReadLong(const ColdKey& key, const ColdHeader& header);
  // The long value that a header names, whatever rows there are: of a string, of a collection.
  // Somebody sees to it that it is not swept. kCorruption if it is not there.
  Result<BlockRef> ReadValue(const ColdHeader& header);
  Result<memtable::PageTree> ReadPages(const ColdHeader& header,
                                       const rocksdb::Snapshot* moment = nullptr);  // null: now
  uint64_t NewValueId();
  // For a collection that is going to be stored in pieces. It does not use the disk.
  std::shared_ptr<memtable::StoredValue> NewValue();
  // See PieceStore::OpenChunks.
  std::shared_ptr<memtable::Collection> OpenChunks(uint64_t value_id, uint64_t length);
  // In their order: of several writes of a key the last counts. All or nothing.
  Status Land(std::span<const ColdWrite> writes);
  // Lands some megabytes of a collection's pieces ahead of its row. Returns true if none is left.
  // Any thread may call it, even under a shard's lock. An urgent one runs on the calling thread.
  Result<bool> LandPieces(const memtable::CollectionImage& image, bool urgent = false);
  // True: writers should be held back, the files that landed are not compacted fast enough.
  bool Congested() const;
  // Sleeps for a moment if rows land faster than the spill log is flushed.
  void Pace();
  // Reports the answers to the probes of all writes that have landed. It flushes nothing.
  Status AnswerProbes();
  // Waits until all rows that have landed, and their hints, are in tables.
  Status Flush();

  // Calls `take` for the rows of [from, end) of a space in order, for `enough` or a few more: rows
  // of one order come together. Returns where to go on; `end`: all were seen.
  using TakeRow = TakeColdHeader;
  Result<memtable::KeyOrder> List(SpaceId space, memtable::KeyOrder from, memtable::KeyOrder end,
                                  size_t enough, const TakeRow& take);
  // The same for rows that List has read ahead, so it never waits. It returns nothing if some rows
  // are missing, even if it has shown others.
  std::optional<memtable::KeyOrder> ListKnown(SpaceId space, memtable::KeyOrder from,
                                              memtable::KeyOrder end, size_t enough,
                                              const TakeRow& take);
  // Like List, and `take` also learns about how much the key takes on disk.
  using TakeSizedRow = std::function<void(const ColdKey&, const ColdHeader&, uint64_t disk_bytes)>;
  Result<memtable::KeyOrder> ListSizes(SpaceId space, memtable::KeyOrder from,
                                       memtable::KeyOrder end, size_t enough,
                                       const TakeSizedRow& take);

  // The first space from `from` on that has rows; null: none has.
  Result<std::optional<SpaceId>> NextSpace(SpaceId from);

  // Calls `take` for the rows of a space that stand at `orders` (ascending), in any order, until it
  // says no. What it is shown is gone when it returns; of a long value only the header is shown.
  // Places that are at most `near` apart are taken for close to each other.
  using TakeOrdered = TakeColdRow;
  Status ReadOrders(SpaceId space, std::span<const memtable::KeyOrder> orders,
                    memtable::KeyOrder near, const TakeOrdered& take);
  // The same for all rows of [from, end), in order.
  Status ReadRange(SpaceId space, memtable::KeyOrder from, memtable::KeyOrder end,
                   const TakeOrdered& take);

  // Keys that have a row which was written with an expiry up to `now_ms`, of its own or of a field
  // of its hash, oldest first. The caller looks at the row, and forgets the hint once it has dealt
  // with it. Each call continues after the hints of the last one, and those that were not forgotten
  // come again in a later pass (expiry_cursor.h).
  struct ExpiryHint {
    UnixMs expiry_ms = 0;
    std::string cold_key;  // EncodeWholeKey
  };
  Result<std::vector<ExpiryHint>> DueHints(UnixMs now_ms, size_t at_most);
  Status ForgetHints(std::span<const ExpiryHint> hints);
  // Removes hints that no longer match a row, which otherwise stay until they are due. Checks up to
  // `at_most` hints, starting at `from`. Returns where to continue; an empty string is both the
  // beginning and the end.
  Result<std::string> SweepHints(const std::string& from, size_t at_most);

  // Removes a space's rows. Nothing writes to it any more.
  Status DropSpace(SpaceId space);
  // Frees long values that no row names, but for those that a tree holds or of which
  // `is_referenced` says that memory, or a write on its way, may name them: asked while nothing
  // lands, and before the rows are. Looks at `at_most` values, from `from` on; returns where to go
  // on, 0: done.
  using IsHeld = std::function<bool(uint64_t value_id)>;
  Result<uint64_t> SweepValues(uint64_t from, size_t at_most, const IsHeld& is_referenced);
  // How many values were freed so far.
  uint64_t ValuesFreed() const;
  // See PieceStore::Releases.
  uint64_t ValuesReleased() const;

  // Where what was dropped and freed takes more room than may be stale, what is left is written
  // again, by a thread of the tier's; `needs_room`: be it little. Not if there is no room for that.
  // When the tier has become idle, it also compacts if it has many more rows than `count_keys`
  // says. It also adapts the size of new tables, the shares of open files and the name lists.
  void CompactDead(bool needs_room, const std::function<uint64_t()>& count_keys = nullptr);
  // Writes all rows again, so that what was erased takes no room any more. Beside everything else;
  // as long as that takes, or until Cancel, which is for good.
  Status Compact();
  void Cancel();
  // Compactions write tables of about this size into the lowest levels. 0 restores the default.
  // A tier that would then have too many tables writes larger ones.
  void SetTableBytes(uint64_t bytes);
  // Turns the automatic compactions off, because a disk limit is near. The caller then has to run a
  // RangeCleaner with ranges of about this size. 0 turns them on again.
  void SetRangeBytes(uint64_t bytes);
  // CompactDead removes the name lists if they need more of the disk.
  void SetNameListBudget(uint64_t bytes);
  // What compactions may write; 0: no limit, as at first. Landings do not count.
  void SetCompactionRate(uint64_t bytes_per_s);
  // While this is set, writers may be waiting behind any landing, so none runs at a low priority.
  void SetSpilling(bool spilling);
  // The size of the spill log follows this limit. 0 means that there is none.
  void SetMemoryLimit(uint64_t bytes);
  // Between these two calls, a checkpoint gets the rows that had landed at Freeze and no newer
  // ones. The functions that delete hints or values fail with kBusy meanwhile (N8).
  void Freeze();
  void Thaw();
  // Hard links to everything there is, or copies, in `path`, which must not exist. Not synced. The
  // probes of the rows in it have been reported when it returns.
  Status Checkpoint(const std::string& path);
  // Returns true if the tier is idle, and the last checkpoint links many tables that were replaced.
  bool CheckpointIsStale() const;
  // Returns the size of the tables that were replaced after the last checkpoint linked them.
  uint64_t ReplacedBytes() const;
  // Returns true if a piece table has chunks of a separate string, even if they are dead.
  bool HasSeparateStrings() const;
  bool HasLargeStrings() const;  // This is the same for strings above kLargeStringBytes.
  // What work in the background met that nobody was told of: a table that cannot be read right. All
  // else goes on, but for Compact.
  std::optional<Error> Damage();
  // A caller has met damage, or a read of a table has failed.
  void NoteFailedRead(const Error& error);
  // Whether there is damage, or a table that could not be read, for DamageContainment to look at.
  bool NeedsRepair();
  DamageLedger& ledger();
  std::unique_ptr<TableScrub> NewScrub();
  // Reads every block of a table that need not be the tier's.
  Status VerifyTable(const std::string& path) const;
  // Reads every block of every file.
  Status VerifyChecksums();
  LiveTierFigures Figures() const;
  // The CPU time of the tier's own threads, with the compactions that have ended. Unlike
  // Figures, these three never wait for RocksDB.
  int64_t CpuNs() const;
  uint64_t PieceBytesLanded() const;
  uint64_t PieceBytesRead() const;
  LiveTierLayout Layout() const;
  // Removes the obsolete tables that nothing uses any more. It lists the tier's directory.
  void RemoveObsoleteTables();
  // Returns true if the file with this name in the tier's directory is a table that will not
  // change.
  bool IsFinishedTable(std::string_view name) const;

 private:
  friend class DamageContainment;
  friend class DamagedRows;
  friend class EvictionStep;
  friend class ExpirySweep;
  friend class PieceCollector;
  friend class RangeCleaner;
  friend class ReleasedLanding;  // Only tests still write strings to `chunks`.
  explicit LiveTier(std::unique_ptr<TierDatabase> database);

  std::unique_ptr<TierDatabase> database_;
};

}  // namespace holdfast::snapshot
