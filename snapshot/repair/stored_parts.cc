#include "snapshot/repair/stored_parts.h"

#include <optional>
#include <vector>

#include "holdfast/check.h"
#include "memtable/types/field_expiry.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

class StoredTreeWalk {
 public:
  StoredTreeWalk(PieceStore& pieces, uint64_t value_id, memtable::TreeKind kind,
                 const TakeStoredPart& take)
      : pieces_(pieces), value_id_(value_id), kind_(kind), take_(take) {}

  Status Visit(const memtable::PieceRef& piece) {
    if (IsPlainBytes(kind_.type) && IsImplied(piece)) return VisitChunks(piece);
    std::vector<StoredChild> children;
    const auto take = [&](const memtable::PieceRef&, std::string_view bytes) -> Status {
      if (piece.height == 0) {
        HF_TRY_STATUS(CheckPage(bytes, piece, kind_));
      } else {
        children = HF_TRY(DecodeNode(bytes, piece, kind_));
      }
      return take_(kNumberedPiece + BigEndianKey(piece.number), bytes);
    };
    HF_TRY_STATUS(pieces_.Get(value_id_, {&piece, 1}, take));
    for (const StoredChild& child : children) {
      HF_CHECK(child.piece.height < piece.height);
      HF_TRY_STATUS(Visit(child.piece));
    }
    return {};
  }

 private:
  // Neighbouring pieces may share a chunk, which is visited once.
  Status VisitChunks(const memtable::PieceRef& piece) {
    const uint64_t offset = OffsetOfImplied(piece);
    for (uint64_t index = offset / kChunkBytes; index * kChunkBytes < offset + piece.items;
         ++index) {
      if (last_chunk_ == index) continue;
      last_chunk_ = index;
      HF_TRY_STATUS(take_(BigEndianKey(index), HF_TRY(pieces_.GetChunk(value_id_, index))));
    }
    return {};
  }

  PieceStore& pieces_;
  const uint64_t value_id_;
  const memtable::TreeKind kind_;
  const TakeStoredPart& take_;
  std::optional<uint64_t> last_chunk_;
};

}  // namespace

Status VisitStoredParts(const TierDatabase& database, const ColdRow& row,
                        const TakeStoredPart& take) {
  const ColdHeader& header = row.header;
  HF_CHECK(!IsMarker(header));
  if (header.value_id == 0) return {};
  HF_CHECK(header.paged || row.payload.empty());
  if (header.paged) {
    const TreeRoots roots = HF_TRY(DecodeRoots(row.payload));
    for (size_t tree = 0; tree < roots.size() && roots[tree].number != 0; ++tree) {
      StoredTreeWalk walk(*database.pieces, header.value_id, {header.type, tree == 1}, take);
      HF_TRY_STATUS(walk.Visit(roots[tree]));
    }
    return {};
  }
  if (!IsPlainBytes(header.type) && !header.separate_run) {
    return ReadPlacedPieces(database, header, [&take](uint64_t place, std::string_view page) {
      return take(PieceKey(place), page);
    });
  }
  uint64_t index = 0;
  return database.ReadPieces(
      header, [&](std::string_view chunk) { return take(BigEndianKey(index++), chunk); });
}

Status CheckStoredValue(const TierDatabase& database, const ColdRow& row) {
  if (std::string buffer; row.header.separate_run)
    return CheckStoredValue(database, HF_TRY(database.WithShortValue(row, buffer)));
  if (row.header.value_id == 0 && !IsPlainBytes(row.header.type))
    return CheckInlineRun(row.header, row.payload);
  return VisitStoredParts(database, row,
                          [](std::string_view, std::string_view) { return Status(); });
}

Result<UnixMs> FirstFieldExpiry(const TierDatabase& database, const ColdRow& row) {
  const ColdHeader& header = row.header;
  if (!header.fields_expire) return memtable::kNoExpiry;
  HF_CHECK(header.type == memtable::ValueType::kHash);
  if (header.paged) {
    const RootHolds holds = HF_TRY(database.pieces->Hold(header, row.payload));
    const auto hash = HF_TRY(PieceStore::Open(header, holds));
    return memtable::FirstExpiry(memtable::CollectionView(*hash));
  }
  if (std::string buffer; header.separate_run)
    return FirstFieldExpiry(database, HF_TRY(database.WithShortValue(row, buffer)));
  // A hint that is due at once makes the store read such a hash, and write it again in pieces.
  if (header.value_id != 0) return 0;
  HF_TRY_STATUS(CheckInlineRun(header, row.payload));
  return memtable::FirstExpiry(memtable::CollectionView(row.payload));
}

}  // namespace holdfast::snapshot
