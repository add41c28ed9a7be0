// The pieces of collections in a map, for tests that need no disk. They are written, read and swept
// by the same code as those of the live tier.
//
// It must be owned by a shared_ptr. Any thread may read, and one thread at a time may land or
// sweep.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "memtable/run.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/pieces/piece_store.h"
#include "snapshot/pieces/piece_sweep.h"
#include "snapshot/pieces/piece_writer.h"

namespace holdfast::snapshot {

class FakePieces final : public PieceStore {
 public:
  FakePieces() : PieceStore(1) {}

  // Lands about `most_bytes` of the image. Returns true if nothing is left.
  bool Land(const memtable::CollectionImage& image, uint64_t most_bytes = UINT64_MAX) {
    PieceWriter writer(*this, [this](uint64_t value_id, uint64_t number, std::string_view bytes) {
      const MutexLock lock(mutex_);
      pieces_[{value_id, number}] = bytes;
    });
    const bool complete = writer.Add(image, most_bytes);
    writer.MarkLanded();
    return complete;
  }

  // Returns the collection of a paged row, with only its roots in memory.
  Result<std::shared_ptr<memtable::Collection>> OpenRow(const ColdHeader& header,
                                                        std::string_view roots) {
    const RootHolds holds = HF_TRY(Hold(header, roots));
    return Open(header, holds);
  }

  // Deletes the pieces that neither a tree nor the one row with these roots can reach. Returns
  // their number. See PieceSweep::Options for `most_numbers`.
  uint64_t Sweep(const memtable::StoredValue& value, memtable::ValueType type,
                 std::string_view roots, size_t most_numbers) {
    const TreeRoots trees = DecodeRoots(roots).value();
    PieceSweep sweep(*this, value.id(),
                     {.next_number = NextNumber(),
                      .holds = value.Holds(),
                      .rows = {{{type, false}, trees[0]}, {{type, true}, trees[1]}}},
                     {.most_numbers = most_numbers});
    MapCursor cursor(*this, value.id());
    uint64_t deleted = 0;
    const auto swept = sweep.Run(cursor, [&](uint64_t number) {
      const MutexLock lock(mutex_);
      deleted += pieces_.erase({value.id(), number});
      return Status();
    });
    HF_CHECK(swept.has_value());
    return deleted;
  }

  Status Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
             const TakeBytes& take) override {
    for (const memtable::PieceRef& piece : pieces) {
      const std::optional<std::string> bytes = Find(value_id, piece.number);
      if (!bytes) return MakeError(ErrorCode::kCorruption, "the piece is missing");
      HF_TRY_STATUS(take(piece, *bytes));
    }
    return {};
  }

  // Whether the page cache has the pieces.
  void SetCached(bool cached) { cached_ = cached; }
  Status GetCached(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                   const TakeBytes& take) override {
    return cached_ ? Get(value_id, pieces, take) : PieceStore::GetCached(value_id, pieces, take);
  }

  void PutChunks(uint64_t value_id, std::string string) {
    const MutexLock lock(mutex_);
    strings_[value_id] = std::move(string);
  }
  Result<std::string> GetChunk(uint64_t value_id, uint64_t index) override {
    const MutexLock lock(mutex_);
    return strings_.at(value_id).substr(index * kChunkBytes, kChunkBytes);
  }

 private:
  class MapCursor final : public PieceSweep::Cursor {
   public:
    MapCursor(const FakePieces& store, uint64_t value_id) : store_(store), value_id_(value_id) {}
    Result<Piece> From(uint64_t number) override {
      const MutexLock lock(store_.mutex_);
      const auto found = store_.pieces_.lower_bound({value_id_, number});
      if (found == store_.pieces_.end() || found->first.first != value_id_) return Piece();
      return Piece{.number = found->first.second, .bytes = found->second.size()};
    }

   private:
    const FakePieces& store_;
    const uint64_t value_id_;
  };

  std::optional<std::string> Find(uint64_t value_id, uint64_t number) const {
    const MutexLock lock(mutex_);
    const auto found = pieces_.find({value_id, number});
    return found != pieces_.end() ? std::optional(found->second) : std::nullopt;
  }

  std::atomic<bool> cached_{false};
  mutable Mutex mutex_;
  std::map<std::pair<uint64_t, uint64_t>, std::string> pieces_ HF_GUARDED_BY(mutex_);
  std::map<uint64_t, std::string> strings_ HF_GUARDED_BY(mutex_);
};

// Returns the image of a new list that has one small integer in each page.
inline memtable::CollectionImage ListImage(std::shared_ptr<memtable::StoredValue> value,
                                           int pages) {
  std::string page = memtable::EmptyRun(memtable::kTreeOrder) + "\x07";
  memtable::PutItemsOfRun(page.data(), 1);
  memtable::PageTree list;
  for (int i = 0; i < pages; ++i) list.Append(0, memtable::MakeBlock(page));
  memtable::TreeResidency(list).Back(std::move(value), {.type = memtable::ValueType::kList});
  memtable::CollectionImage image;
  image.shape = memtable::kTreeOrder;
  image.pages = list;  // The copy gets the floor that a landing requires.
  return image;
}

}  // namespace holdfast::snapshot
