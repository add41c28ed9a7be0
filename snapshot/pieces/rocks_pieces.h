// The pieces of collections in RocksDB. They lie in the piece tables, except that the column family
// `chunks` has those of earlier releases and a few of retried writes. It is private to snapshot/.
//
// The tier's database owns the RocksDB objects, and calls Close before it destroys them. Any thread
// may read. Errors are those of LiveTier.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "snapshot/pieces/piece_store.h"
#include "snapshot/pieces/piece_sweep.h"

namespace holdfast::snapshot {

// Stored on disk: never renumber. This byte follows the value id in the key of a piece.
inline constexpr char kNumberedPiece = 2;

std::string NumberedPieceKey(uint64_t value_id, uint64_t number);
// N7: a landing that puts pieces into `chunks` stores the next piece number under this key in the
// column family `references`.
std::string PieceCounterKey();

class PieceFamily;

class RocksPieces final : public PieceStore {
 public:
  // `value_id` is 0 if the error says nothing about one value.
  using OnDamage = std::function<void(const Error& error, uint64_t value_id)>;
  RocksPieces(rocksdb::DB& db, PieceFamily& family, rocksdb::ColumnFamilyHandle* chunks,
              uint64_t next_number, OnDamage on_damage)
      : PieceStore(next_number),
        db_(&db),
        family_(family),
        chunks_(chunks),
        on_damage_(std::move(on_damage)) {}

  // Nobody is reading, and later reads fail.
  void Close() { db_.store(nullptr); }
  Status Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
             const TakeBytes& take) override;
  // Pieces in `chunks` always count as not cached.
  Status GetCached(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                   const TakeBytes& take) override;
  Result<std::string> GetChunk(uint64_t value_id, uint64_t index) override;
  // Calls `take` for `count` chunks of a separate string, from the index `first` on. It returns
  // false if the piece tables have no such string. A missing chunk is kCorruption, and so is one
  // that `only_cached` kept from being read.
  using TakeChunk = std::function<Status(std::string_view chunk)>;
  Result<bool> ReadSeparate(uint64_t value_id, uint64_t first, uint64_t count, bool only_cached,
                            const TakeChunk& take);
  // The cursor gives the value's pieces in `chunks`.
  std::unique_ptr<PieceSweep::Cursor> CursorInChunks(uint64_t value_id) const;

 private:
  void NoteDamage(const Error& error, uint64_t value_id) override;
  Status NoteReadError(Status status);
  Status GetFromTables(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                       const TakeBytes& take);
  Status GetFromChunks(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                       const TakeBytes& take);

  std::atomic<rocksdb::DB*> db_;
  PieceFamily& family_;
  rocksdb::ColumnFamilyHandle* const chunks_;
  const OnDamage on_damage_;  // It may be null.
};

}  // namespace holdfast::snapshot
