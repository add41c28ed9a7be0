// The pieces of large collections, as trees read them. It also gives out their numbers, and knows
// which values have trees in memory. A subclass provides the bytes: RocksDB, or a map in a test.
//
// It is shared by its tier and by every StoredValue. Any thread may call it. The functions that
// return a Result read the disk, and so does Fault.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/stored_value.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/format/piece_format.h"

namespace holdfast::snapshot {

// The holds of a collection's two trees. The second is null if that tree is empty.
using RootHolds = std::array<std::shared_ptr<const memtable::TreeHold>, 2>;

class PieceStore : public memtable::PieceSource, public std::enable_shared_from_this<PieceStore> {
 public:
  explicit PieceStore(uint64_t next_number) : next_number_(next_number) {}

  // All callers get the same object for as long as one of them keeps it.
  std::shared_ptr<memtable::StoredValue> Value(uint64_t value_id);
  bool IsHeld(uint64_t value_id) const;
  // How often a value has stopped being held. It looks at all values that are.
  uint64_t Releases() const;

  // Holds the trees that a paged row names. This is in time only if the row is still current
  // afterwards.
  Result<RootHolds> Hold(const ColdHeader& header, std::string_view roots);
  // Reads the roots. All their children are cold.
  static Result<std::shared_ptr<memtable::Collection>> Open(const ColdHeader& header,
                                                            const RootHolds& holds);

  // Opens a long string that is stored in chunks as a tree (chunk_tree.h), without reading the
  // disk. The caller holds a reference to the value.
  std::shared_ptr<memtable::Collection> OpenChunks(uint64_t value_id, uint64_t length);

  // Only one landing at a time takes numbers.
  uint64_t TakeNumber();
  // Keeps the numbers below this one from being taken.
  void RaiseNextNumber(uint64_t number);
  uint64_t NextNumber() const override { return next_number_.load(); }
  Result<std::vector<memtable::TreePart>> Read(const memtable::TreeHold& hold,
                                               std::span<const memtable::PieceRef> pieces,
                                               memtable::ReadExtent extent) override;
  std::optional<std::vector<memtable::TreePart>> ReadCached(
      const memtable::TreeHold& hold, std::span<const memtable::PieceRef> pieces) override;
  memtable::TreePart Fault(const memtable::TreeHold& hold,
                           const memtable::PieceRef& piece) override;

  // Calls `take` for each piece in the given order, until it fails. A missing piece is kCorruption.
  using TakeBytes = std::function<Status(const memtable::PieceRef& piece, std::string_view bytes)>;
  virtual Status Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                     const TakeBytes& take) = 0;
  // The same, but only from the kernel's page cache. It fails with kUnavailable instead of waiting.
  virtual Status GetCached(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                           const TakeBytes& take);
  // A missing chunk is kCorruption.
  virtual Result<std::string> GetChunk(uint64_t value_id, uint64_t index) = 0;

  uint64_t pieces_read() const { return pieces_read_.load(std::memory_order_relaxed); }
  uint64_t bytes_read() const { return bytes_read_.load(std::memory_order_relaxed); }
  uint64_t faults() const { return faults_.load(std::memory_order_relaxed); }

 protected:
  // A tree of the value has met a piece that is missing or wrong.
  virtual void NoteDamage(const Error& /*error*/, uint64_t /*value_id*/) {}

 private:
  Result<std::vector<memtable::TreePart>> ReadParts(const memtable::TreeHold& hold,
                                                    std::span<const memtable::PieceRef> pieces);
  Status ReadBelow(const memtable::TreeHold& hold, memtable::TreePart& part);

  std::atomic<uint64_t> next_number_;
  std::atomic<uint64_t> pieces_read_{0};
  std::atomic<uint64_t> bytes_read_{0};
  std::atomic<uint64_t> faults_{0};
  mutable Mutex mutex_;
  std::map<uint64_t, std::weak_ptr<memtable::StoredValue>> values_ HF_GUARDED_BY(mutex_);
  size_t prune_at_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t values_made_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
