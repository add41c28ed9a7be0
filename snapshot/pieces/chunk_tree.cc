#include "snapshot/pieces/chunk_tree.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "holdfast/check.h"
#include "memtable/tree/paged_string.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {
namespace {

using memtable::kStringPageBytes;
using memtable::PieceRef;
using memtable::TreePart;

// Stored on disk: never change. A number has the height above the index of the first page.
constexpr int kPageIndexBits = 48;
constexpr int kChildrenBits = 4;  // A full node has 16 children.
static_assert(kChildrenBits * memtable::kMostTreeLevels <= kPageIndexBits);

uint64_t PagesAtHeight(uint8_t height) { return uint64_t{1} << (kChildrenBits * height); }
uint64_t BytesAtHeight(uint8_t height) { return PagesAtHeight(height) * kStringPageBytes; }

PieceRef ImpliedPiece(uint8_t height, uint64_t first_page, uint64_t length) {
  const uint64_t pages = (length + kStringPageBytes - 1) / kStringPageBytes;
  return {.number = kFirstImpliedPiece | uint64_t{height} << kPageIndexBits | first_page,
          .items = length,
          .bytes = length + pages * memtable::kRunHeaderBytes,
          .height = height};
}

TreePart ImpliedNode(const PieceRef& piece, uint64_t first_page) {
  HF_CHECK(piece.height > 0 && piece.items <= BytesAtHeight(piece.height));
  const auto height = static_cast<uint8_t>(piece.height - 1);
  std::vector<memtable::TreeChild> children;
  for (uint64_t offset = 0; offset < piece.items; offset += BytesAtHeight(height)) {
    const uint64_t length = std::min(BytesAtHeight(height), piece.items - offset);
    children.push_back(memtable::ColdChild(
        ImpliedPiece(height, first_page + offset / kStringPageBytes, length), {}));
  }
  return TreePart::OfNode(piece, children);
}

std::unexpected<Error> WrongImpliedPiece(const PieceRef& piece) {
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("the piece {} of a long cold string does not match its chunks", piece.number));
}

}  // namespace

uint64_t OffsetOfImplied(const PieceRef& piece) {
  HF_CHECK(IsImplied(piece));
  return (piece.number & ((uint64_t{1} << kPageIndexBits) - 1)) * kStringPageBytes;
}

PieceRef ImpliedRoot(uint64_t length) {
  HF_CHECK(length > 0);
  uint8_t height = 1;
  while (height < memtable::kMostTreeLevels && BytesAtHeight(height) < length) ++height;
  return ImpliedPiece(height, 0, length);
}

Result<TreePart> ChunkTreeReader::Read(const PieceRef& piece) {
  HF_CHECK(IsImplied(piece) && piece.height <= memtable::kMostTreeLevels);
  const uint64_t first_page = piece.number & ((uint64_t{1} << kPageIndexBits) - 1);
  if (piece.items > BytesAtHeight(piece.height) || first_page % PagesAtHeight(piece.height) != 0 ||
      piece != ImpliedPiece(piece.height, first_page, piece.items))
    return WrongImpliedPiece(piece);
  if (piece.height > 0) return ImpliedNode(piece, first_page);
  return ReadPage(piece, first_page * kStringPageBytes);
}

Result<TreePart> ChunkTreeReader::ReadPage(const PieceRef& piece, uint64_t offset) {
  HF_CHECK(piece.height == 0 && piece.items <= kStringPageBytes);
  std::string run = memtable::EmptyRun(memtable::kTreeOrder);
  memtable::PutItemsOfRun(run.data(), piece.items);
  for (const uint64_t end = offset + piece.items; offset < end;) {
    const uint64_t index = offset / kChunkBytes;
    if (chunk_index_ != index) {
      chunk_ = HF_TRY(get_chunk_(index));
      chunk_index_ = index;
    }
    const size_t skipped = offset % kChunkBytes;
    const size_t length = std::min(kChunkBytes - skipped, end - offset);
    if (chunk_.size() < skipped + length) return WrongImpliedPiece(piece);
    run.append(chunk_, skipped, length);
    offset += length;
  }
  return TreePart::OfPage(piece, run);
}

}  // namespace holdfast::snapshot
