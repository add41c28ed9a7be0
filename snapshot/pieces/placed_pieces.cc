#include "snapshot/pieces/placed_pieces.h"

#include <fmt/core.h>

#include "aof/format/crc32c.h"
#include "memtable/run.h"
#include "memtable/tree/paged_items.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/format/column_families.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {

using memtable::ValueType;

std::string PieceKey(uint64_t place) { return std::string(1, kPagePiece) + BigEndianKey(place); }

uint64_t ChecksumOfPiece(std::string_view key, std::string_view page) {
  return aof::Crc32c(aof::Crc32c(0, key), page);
}

Status ReadPlacedPieces(const RocksHandles& rocks, const ColdHeader& header,
                        const TakePlacedPage& take, const rocksdb::Snapshot* moment) {
  HF_CHECK(header.value_id != 0 && !IsPlainBytes(header.type));
  const std::string behind = BigEndianKey(header.value_id, std::string(1, kPagePiece + 1));
  const rocksdb::Slice bound = ToSlice(behind);
  const auto piece = rocks.Iterate(kChunks, &bound, moment);
  ColdHeader found = header;
  found.size = found.payload_bytes = found.pieces_sum = 0;
  for (piece->Seek(ToSlice(BigEndianKey(header.value_id))); piece->Valid(); piece->Next()) {
    const std::string_view key = ToView(piece->key()).substr(sizeof(uint64_t));
    const std::string_view page = ToView(piece->value());
    const bool whole = key.size() == 1 + sizeof(uint64_t) && key[0] == kPagePiece &&
                       memtable::CheckRun(page, memtable::KindOf(header.type), header.shape) &&
                       memtable::ItemsOfRun(page) > 0;
    if (!whole) break;
    found.size += memtable::SizeOfRun(page, memtable::KindOf(header.type));
    found.payload_bytes += page.size();
    found.pieces_sum += ChecksumOfPiece(key, page);
    HF_TRY_STATUS(take(FromBigEndian(key.substr(1)), page));
  }
  HF_TRY_STATUS(FromRocks(piece->status(), "reading a large cold collection"));
  if (found == header && !piece->Valid()) return {};
  return rocks.NotTheValue(header, fmt::format("the collection of {} items", header.size));
}

void AppendPiece(memtable::PageTree& pages, memtable::ValueType type, uint64_t place,
                 std::string_view page) {
  const memtable::PageOrder order{.kind = memtable::KindOf(type), .seed = {}};
  uint64_t key = order.kind.hashed ? place : 0;
  if (!order.kind.hashed && !pages.empty())
    key = order.KeyOf(page.data() + memtable::kRunHeaderBytes);
  pages.Append(key, memtable::MakeBlock(page));
}

}  // namespace holdfast::snapshot
