// All tables of the column family `pieces`, in the order of their numbers. No two of them overlap.
// This class routes reads and marks to them, and limits their open files and their offsets.
//
// The tier's database owns it. Any thread may call it. Only Open and Add use the disk. It is
// private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/pieces/piece_sweep.h"
#include "snapshot/pieces/piece_table.h"

namespace holdfast::snapshot {

class PieceTables {
 public:
  using Table = std::shared_ptr<PieceTable>;
  using List = std::vector<Table>;
  struct Totals {
    uint64_t tables = 0;
    uint64_t bytes = 0;
    uint64_t live_bytes = 0;
    uint64_t unsettled_bytes = 0;
    uint64_t string_bytes = 0;   // The tables that have separate strings take so much.
    uint64_t largest_bytes = 0;  // This is the largest table that may have to be rewritten.
    uint64_t memory_bytes = 0;   // This leaves out the offsets.
  };

  PieceTables(std::shared_ptr<rocksdb::FileSystem> disk, size_t most_open_files);

  // Makes a table that is not listed yet. See PieceTable::Parse.
  Result<Table> Make(std::string path, std::shared_ptr<const std::string> summary);
  // Lists the tables of a checkpoint. The error is kCorruption if they overlap.
  Status Restore(List tables);
  // The table's numbers are above last_number().
  void Add(const Table& table);
  // The tables are neighbours. The replacement has the pieces that were live in them at some time,
  // and gets the marks that were added since. It is null if they are dead.
  void Replace(std::span<const Table> tables, const Table& replacement);

  std::shared_ptr<const List> All() const;
  // Returns the table whose range includes the number, or null.
  Table Find(uint64_t number) const;
  // Returns null if the file cannot be opened, or if it is closed and `only_cached` is set.
  PieceTable::File Open(PieceTable& table, bool only_cached);
  // No table has had a higher number since the start.
  uint64_t last_number() const { return last_number_.load(); }
  uint64_t HighestValueId() const;
  // Evictions take the tables in the order of a queue, and new tables join its end. The clock
  // counts the bytes that have joined it.
  uint64_t Clock() const { return clock_.load(); }
  void MoveToEndOfQueue(PieceTable& table) { table.SetQueuedAt(clock_.fetch_add(table.bytes())); }

  // The number of a separate string's first chunk is its value id (N11).
  //
  // Returns the table that lists the chunks of this value, or null if it is no separate string.
  Table TableOfString(uint64_t value_id) const;
  // Returns the lowest id from `from` on that has a chunk without a mark, or 0.
  uint64_t NextString(uint64_t from) const;
  // Returns those that have no mark.
  std::vector<ListedPiece> ChunksOfString(uint64_t value_id) const;
  void MarkString(uint64_t value_id);
  bool HasStrings() const;
  bool HasLargeStrings() const;

  // Returns the lowest id from `from` on that has a page or a node without a mark, or 0.
  uint64_t NextValue(uint64_t from) const;
  // The cursor gives the value's pieces that have no mark, with estimates of their plain sizes.
  std::unique_ptr<PieceSweep::Cursor> CursorOf(uint64_t value_id) const;
  // Marks pieces as dead. The numbers ascend.
  void Mark(uint64_t value_id, std::span<const uint64_t> numbers);
  void MarkValues(uint64_t first_id, uint64_t end_id);
  // See PieceTable::Settle.
  void Settle(PieceTable& table);

  // The store's memory limit in bytes, or 0. The offsets may take a part of it.
  void SetMemoryLimit(uint64_t bytes);
  // If the offsets are short of room, this evicts those that were not used since the last time.
  void EvictOffsets();
  // A checkpoint is about to link all tables.
  void NoteCheckpoint();
  // The size of the tables that only the newest checkpoint still has.
  uint64_t released_bytes() const { return released_bytes_.load(); }
  size_t most_open_files() const { return most_open_files_.load(); }
  void SetMostOpenFiles(size_t files);
  // It takes constant time while no table or mark changes.
  Totals Sum() const;
  uint64_t MemoryBytes() const;

 private:
  void Publish(List tables) HF_REQUIRES(changing_);
  // Returns the first table whose last number is not below this one, or null.
  Table FirstNotBelow(uint64_t number) const;
  void CloseSurplusFiles();

  const std::shared_ptr<rocksdb::FileSystem> disk_;
  std::atomic<size_t> most_open_files_;
  std::atomic<size_t> maybe_open_files_{0};  // It also counts the files of removed tables.
  std::atomic<uint64_t> changes_{1};  // It is raised after each change that affects the totals.
  OffsetBudget budget_;
  std::atomic<uint64_t> last_number_{0};
  std::atomic<uint64_t> clock_{0};
  std::atomic<uint64_t> released_bytes_{0};
  std::atomic<uint64_t> files_opened_{0};  // It serves as the clock for the use of files.
  Mutex changing_;  // It is held while the list or the marks change, and is taken before `mutex_`.
  mutable Mutex mutex_;
  std::shared_ptr<const List> tables_ HF_GUARDED_BY(mutex_);
  std::vector<uint64_t> last_numbers_ HF_GUARDED_BY(mutex_);  // One for each table.
  mutable Mutex totals_mutex_;                                // It is taken before `mutex_`.
  mutable Totals totals_ HF_GUARDED_BY(totals_mutex_);
  mutable uint64_t changes_in_totals_ HF_GUARDED_BY(totals_mutex_) = 0;
  mutable std::chrono::steady_clock::time_point totals_expire_ HF_GUARDED_BY(totals_mutex_);
};

}  // namespace holdfast::snapshot
