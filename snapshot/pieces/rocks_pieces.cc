#include "snapshot/pieces/rocks_pieces.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/pieces/piece_reader.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kNumberOffset = sizeof(uint64_t) + 1;

// The value is held, so no range deletion covers its pieces. Ignoring those of other values makes
// the iterator's status reliable (see Database::Iterate).
class RocksCursor final : public PieceSweep::Cursor {
 public:
  RocksCursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* chunks, uint64_t value_id)
      : value_id_(value_id), end_(NumberedPieceKey(value_id, UINT64_MAX)), bound_(ToSlice(end_)) {
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound_;
    options.ignore_range_deletions = true;
    pieces_.reset(db.NewIterator(options, chunks));
  }

  Result<Piece> From(uint64_t number) override {
    // A seek looks into every table, so a few steps are cheaper.
    constexpr uint64_t kMostSteps = 8;
    if (!std::exchange(placed_, true) || (pieces_->Valid() && Number() + kMostSteps < number))
      pieces_->Seek(ToSlice(NumberedPieceKey(value_id_, number)));
    while (pieces_->Valid() && Number() < number) pieces_->Next();
    HF_TRY_STATUS(FromRocks(pieces_->status(), "looking for unreferenced pieces"));
    if (!pieces_->Valid()) return Piece();
    return Piece{.number = Number(), .bytes = pieces_->value().size()};
  }

 private:
  uint64_t Number() const {
    const std::string_view key = ToView(pieces_->key());
    return key.size() == end_.size() ? FromBigEndian(key.substr(kNumberOffset)) : 0;
  }

  const uint64_t value_id_;
  const std::string end_;
  const rocksdb::Slice bound_;
  std::unique_ptr<rocksdb::Iterator> pieces_;
  bool placed_ = false;
};

std::unexpected<Error> MissingChunk(uint64_t value_id, uint64_t index) {
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("the chunk {} of the long cold value {} is missing", index, value_id));
}

}  // namespace

std::string NumberedPieceKey(uint64_t value_id, uint64_t number) {
  return BigEndianKey(value_id, kNumberedPiece + BigEndianKey(number));
}

std::string PieceCounterKey() { return BigEndianKey(0); }

Status RocksPieces::Get(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                        const TakeBytes& take) {
  return NoteReadError(GetFromTables(value_id, pieces, take));
}

// PieceStore reports damage. A table that cannot be read is a suspect too.
Status RocksPieces::NoteReadError(Status status) {
  if (!status && status.error().code == ErrorCode::kIoError) NoteDamage(status.error(), 0);
  return status;
}

Status RocksPieces::GetFromTables(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                                  const TakeBytes& take) {
  constexpr size_t kMostAtOnce = 32;
  if (db_.load() == nullptr) return MakeError(ErrorCode::kUnavailable, "the store is closing");
  PieceReader reader(family_, value_id, /*only_cached=*/false);
  while (!pieces.empty()) {
    size_t count = 1;
    if (const std::optional<std::string_view> bytes = HF_TRY(reader.Read(pieces))) {
      HF_TRY_STATUS(take(pieces.front(), *bytes));
    } else {
      while (count < std::min(pieces.size(), kMostAtOnce) &&
             family_.tables().Find(pieces[count].number) == nullptr)
        ++count;
      HF_TRY_STATUS(GetFromChunks(value_id, pieces.first(count), take));
    }
    pieces = pieces.subspan(count);
  }
  return {};
}

// After any error, Get gives the answer.
Status RocksPieces::GetCached(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                              const TakeBytes& take) {
  if (db_.load() == nullptr) return MakeError(ErrorCode::kUnavailable, "the store is closing");
  PieceReader reader(family_, value_id, /*only_cached=*/true);
  for (; !pieces.empty(); pieces = pieces.subspan(1)) {
    const std::optional<std::string_view> bytes = reader.Read(pieces).value_or(std::nullopt);
    if (!bytes) return MakeError(ErrorCode::kUnavailable, "not cached");
    HF_TRY_STATUS(take(pieces.front(), *bytes));
  }
  return {};
}

Status RocksPieces::GetFromChunks(uint64_t value_id, std::span<const memtable::PieceRef> pieces,
                                  const TakeBytes& take) {
  rocksdb::DB* db = db_.load();
  HF_CHECK(db != nullptr && !pieces.empty());
  std::vector<std::string> keys;
  for (const memtable::PieceRef& piece : pieces)
    keys.push_back(NumberedPieceKey(value_id, piece.number));
  const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
  std::vector<rocksdb::PinnableSlice> values(pieces.size());
  std::vector<rocksdb::Status> statuses(pieces.size());
  if (pieces.size() == 1) {
    statuses[0] = db->Get({}, chunks_, slices[0], values.data());
  } else {
    db->MultiGet({}, chunks_, pieces.size(), slices.data(), values.data(), statuses.data());
  }
  for (size_t i = 0; i < pieces.size(); ++i) {
    if (statuses[i].IsNotFound()) {
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("the piece {} of the cold collection {} is missing",
                                   pieces[i].number, value_id));
    }
    HF_TRY_STATUS(FromRocks(statuses[i], "reading a large cold collection"));
    HF_TRY_STATUS(take(pieces[i], ToView(values[i])));
  }
  return {};
}

Result<std::string> RocksPieces::GetChunk(uint64_t value_id, uint64_t index) {
  rocksdb::DB* db = db_.load();
  if (db == nullptr) return MakeError(ErrorCode::kUnavailable, "the store is closing");
  std::string chunk;
  const auto take = [&chunk](std::string_view bytes) {
    chunk = bytes;
    return Status();
  };
  if (HF_TRY(ReadSeparate(value_id, index, 1, /*only_cached=*/false, take))) return chunk;
  const rocksdb::Status found =
      db->Get({}, chunks_, BigEndianKey(value_id, BigEndianKey(index)), &chunk);
  if (found.IsNotFound()) return MissingChunk(value_id, index);
  HF_TRY_STATUS(NoteReadError(FromRocks(found, "reading a long cold value")));
  return chunk;
}

Result<bool> RocksPieces::ReadSeparate(uint64_t value_id, uint64_t first, uint64_t count,
                                       bool only_cached, const TakeChunk& take) {
  HF_CHECK(value_id != 0 && count > 0);
  if (family_.tables().TableOfString(value_id) == nullptr) return false;
  std::vector<memtable::PieceRef> chunks(count);
  for (uint64_t i = 0; i < count; ++i) chunks[i].number = value_id + first + i;
  PieceReader reader(family_, ChunkOwnerOf(value_id), only_cached);
  for (uint64_t i = 0; i < count; ++i) {
    const Result<std::optional<std::string_view>> chunk = reader.Read(std::span(chunks).subspan(i));
    if (!chunk) return std::unexpected(NoteReadError(std::unexpected(chunk.error())).error());
    if (!*chunk) return MissingChunk(value_id, first + i);
    HF_TRY_STATUS(take(**chunk));
  }
  return true;
}

std::unique_ptr<PieceSweep::Cursor> RocksPieces::CursorInChunks(uint64_t value_id) const {
  rocksdb::DB* db = db_.load();
  HF_CHECK(db != nullptr && IsHeld(value_id));
  return std::make_unique<RocksCursor>(*db, chunks_, value_id);
}

void RocksPieces::NoteDamage(const Error& error, uint64_t value_id) {
  if (on_damage_) on_damage_(error, value_id);
}

}  // namespace holdfast::snapshot
