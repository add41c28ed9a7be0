// One table of the column family `pieces`: what it has, what of that is dead, and where its pieces
// lie in the file. The offsets are read in segments when they are needed, and kept while there is
// room for them.
//
// PieceTables and the running reads share it. Any thread may call it. A read that fails returns
// nothing, because its caller then asks RocksDB, which reports the error. It is private to
// snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/pieces/piece_index.h"
#include "snapshot/pieces/piece_marks.h"

namespace holdfast::snapshot {

// The memory that all tables of a tier may use for their offsets.
struct OffsetBudget {
  std::atomic<uint64_t> most_bytes{0};
  std::atomic<uint64_t> bytes{0};
  std::atomic<bool> refused{false};  // A segment was not kept for lack of room.
};

class PieceTable {
 public:
  using File = std::shared_ptr<rocksdb::FSRandomAccessFile>;
  // A reader's view of the file. It remembers the last segment, whether or not the table kept it.
  struct Reading {
    File file;
    bool only_cached = false;  // Reads fail instead of waiting for the disk.
    size_t segment_index = 0;
    std::shared_ptr<const std::string> segment = nullptr;

    bool Read(const EntryPlace& place, char* to) const;
  };

  // The error is kCorruption if the summary is invalid. The budget outlives the table.
  static Result<std::shared_ptr<PieceTable>> Parse(std::string path,
                                                   std::shared_ptr<const std::string> summary,
                                                   OffsetBudget& budget);
  ~PieceTable();
  PieceTable(const PieceTable&) = delete;
  PieceTable& operator=(const PieceTable&) = delete;

  const std::string& path() const { return path_; }
  uint64_t first() const { return summary_.segments.front().first; }
  uint64_t last() const { return summary_.last; }
  bool recompressed() const { return summary_.recompressed; }
  uint64_t plain_bytes() const { return summary_.plain_bytes; }
  // This leaves out RocksDB's index and the properties.
  uint64_t bytes() const { return summary_.offsets_at + summary_.segments.back().end; }
  uint64_t LiveBytes() const;
  PieceMarks& marks() const { return *marks_; }

  // Returns null if the table does not have the piece, or if its offsets cannot be read.
  std::optional<EntryPlace> Find(uint64_t number, Reading& reading);
  // Evicts the segments that have not been used since the last call, or all of them.
  void EvictOffsets(bool all);

  // Returns null if the file is closed. `now` is recorded as the time of its last use.
  File UseFile(uint64_t now);
  void SetFile(File file, uint64_t now);
  // Returns null if the file is closed.
  std::optional<uint64_t> FileUsedAt() const;

  // Declares that compacting the table in its present state would free nothing worth having.
  void Settle() { settled_live_bytes_.store(LiveBytes()); }
  bool settled() const { return settled_live_bytes_.load() != kNotSettled; }
  // The whole table, or what has died in it since it was settled.
  uint64_t UnsettledBytes() const;
  // The value of PieceTables::Clock when its pieces landed, or were last chosen for an eviction.
  uint64_t queued_at() const { return queued_at_.load(); }
  void SetQueuedAt(uint64_t clock) { queued_at_.store(clock); }
  // Most of its values will have expired at this Unix time. Only a step finds that out.
  int64_t expiry_ms() const { return expiry_ms_.load(); }
  void SetExpiry(int64_t expiry_ms) { expiry_ms_.store(expiry_ms); }
  // Set if the newest checkpoint links the file.
  bool linked() const { return linked_.load(); }
  void SetLinked() { linked_.store(true); }
  // A repaired table may lack pieces that its summary lists.
  bool repaired() const { return repaired_.load(); }
  void SetRepaired() {
    repaired_.store(true);
    newly_repaired_.store(true);
  }
  // Returns true once after each repair.
  bool TakeNewlyRepaired() { return newly_repaired_.exchange(false); }
  // This leaves out the offsets, which the budget counts.
  uint64_t MemoryBytes() const;

 private:
  static constexpr uint64_t kNotSettled = UINT64_MAX;

  PieceTable(std::string path, std::shared_ptr<const std::string> stored, PieceSummary summary,
             std::unique_ptr<PieceMarks> marks, OffsetBudget& budget);
  std::shared_ptr<const std::string> Segment(size_t index, const Reading& reading);

  const std::string path_;
  const std::shared_ptr<const std::string> stored_summary_;  // The marks refer to it.
  const PieceSummary summary_;
  const std::unique_ptr<PieceMarks> marks_;
  OffsetBudget& budget_;
  std::atomic<uint64_t> settled_live_bytes_{kNotSettled};
  std::atomic<uint64_t> queued_at_{0};
  std::atomic<int64_t> expiry_ms_{INT64_MAX};
  std::atomic<bool> linked_{false};
  std::atomic<bool> repaired_{false};
  std::atomic<bool> newly_repaired_{false};
  mutable Mutex mutex_;
  File file_ HF_GUARDED_BY(mutex_);
  uint64_t file_used_at_ HF_GUARDED_BY(mutex_) = 0;
  std::vector<std::shared_ptr<const std::string>> segments_ HF_GUARDED_BY(mutex_);
  std::vector<bool> segments_used_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
