// One generation of the spill log: a scratch file of rows, and an index of them in memory. Each
// write appends one *segment*, whose rows are sorted and have different keys. No checkpoint
// contains such a file, so its layout is not a stored format.
//
// One thread at a time writes and publishes. Any thread may read what has been published, without
// a lock. The file is removed when the object is destroyed. A record that does not match its
// checksum is kCorruption. It is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/format/cold_key.h"
#include "snapshot/format/key_batch.h"

namespace holdfast::snapshot {

// Its texts refer to the buffer into which it was read.
struct SpilledRow {
  std::string_view place;
  std::string_view row;
  bool erased = false;
  uint32_t probe_tag = 0;
};

class SpillGeneration {
 public:
  static constexpr size_t kMostSegments = 256;
  // The index takes this much memory for each row that it has room for.
  static constexpr size_t kIndexBytesPerRow = 24;

  // The index has one of these for each record, in the order of the file.
  struct Record {
    uint64_t order : memtable::kOrderBits;
    uint64_t erased : 1;
    uint64_t probes : 1;  // RocksDB has to be asked whether the key existed.
    uint64_t end_high : 8;
    uint32_t end_low;
    SpaceId space;

    uint64_t end() const { return uint64_t{end_high} << 32 | end_low; }
    std::pair<SpaceId, uint64_t> position() const { return {space, uint64_t{order}}; }
  };

  static Result<std::shared_ptr<SpillGeneration>> Create(rocksdb::FileSystem& disk,
                                                         std::string path, size_t capacity);
  SpillGeneration(rocksdb::FileSystem& disk, std::string path, size_t capacity);
  ~SpillGeneration();
  SpillGeneration(const SpillGeneration&) = delete;
  SpillGeneration& operator=(const SpillGeneration&) = delete;

  bool HasRoomFor(size_t more_rows) const;
  // Writes a sorted batch, which no reader sees yet. `probes` has a flag for each of its changes.
  // Unless Publish follows, nothing more may be written.
  Status Write(const KeyBatch& batch, const std::vector<bool>& probes);
  void Publish();

  // Returns the newest record of the place, or nothing. With `only_cached`, it fails with
  // kUnavailable instead of waiting for the disk.
  Result<std::optional<SpilledRow>> Find(const ColdKey& key, std::string_view place,
                                         bool only_cached, std::string& buffer) const;
  void Prefetch(const ColdKey& key) const;
  bool HasSpace(SpaceId space) const;

  // Returns the numbers of the records that do not match their checksums, and were not given up.
  Result<std::vector<size_t>> FindDamaged() const;
  // From now on, readers pass over the record as if it had never been written.
  void GiveUp(size_t index) const;
  bool IsGivenUp(size_t index) const;
  // Returns the number of the newest record of the position.
  std::optional<size_t> NewestAt(SpaceId space, memtable::KeyOrder order) const;

  // Reads the records from `first` to before `end`.
  Status Read(size_t first, size_t end, bool only_cached, std::string& buffer) const;
  // Checks and parses a record in a buffer that begins with the record `first`.
  Result<SpilledRow> Parse(size_t index, size_t first, std::string_view buffer) const;
  // Returns the first record of the segment that is not before the position.
  size_t LowerBound(size_t segment, SpaceId space, memtable::KeyOrder order) const;

  const Record& record(size_t index) const { return records_[index]; }
  uint64_t OffsetOf(size_t index) const { return index == 0 ? 0 : records_[index - 1].end(); }
  size_t segments() const { return segments_.load(std::memory_order_acquire); }
  size_t SegmentStart(size_t segment) const { return segment_starts_[segment]; }
  size_t rows() const { return SegmentStart(segments()); }
  uint64_t bytes() const { return OffsetOf(rows()); }
  size_t capacity() const { return capacity_; }

 private:
  size_t FirstCell(memtable::KeyOrder order) const;
  uint32_t TagOf(memtable::KeyOrder order) const;
  // Returns the cell of the position, or the empty cell that it would get, with its contents.
  std::pair<size_t, uint32_t> CellOf(SpaceId space, memtable::KeyOrder order) const;

  rocksdb::FileSystem& disk_;
  const std::string path_;
  const size_t capacity_;
  // A cell has the number of a position's newest record, counted from 1, in these bits. Its other
  // bits are from the key's hash.
  const uint32_t number_mask_;
  std::unique_ptr<rocksdb::FSWritableFile> writer_;
  std::unique_ptr<rocksdb::FSRandomAccessFile> reader_;
  std::vector<Record> records_;  // It never grows, so readers need no lock.
  std::vector<std::atomic<uint32_t>> cells_;
  std::array<uint32_t, kMostSegments + 1> segment_starts_{};
  std::atomic<size_t> segments_{0};
  size_t written_rows_ = 0;  // Only the writer uses it.
  mutable std::atomic<bool> has_given_up_{false};
  mutable Mutex mutex_;
  mutable std::set<size_t> given_up_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
