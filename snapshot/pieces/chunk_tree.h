// Presents the chunks of a long string as a tree of pieces (formats.md, "Long strings").
//
// A string that is written whole is stored in chunks, which is the fastest way to read it whole
// again. A command that needs only a part opens it as a tree whose pieces are *implied*: they are
// not stored, and the number of each says which bytes of the chunks it covers. A change replaces
// implied pieces by stored ones, so it writes one page and the nodes above it.
//
// A reader belongs to one thread. It fails with kCorruption if a chunk does not fit the piece.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "holdfast/result.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::snapshot {

// Stored on disk: never change. The numbers of stored pieces are below this one.
inline constexpr uint64_t kFirstImpliedPiece = uint64_t{1} << 61;

inline bool IsImplied(const memtable::PieceRef& piece) {
  return piece.number >= kFirstImpliedPiece;
}

// The root of the tree over a string of that length, which is not 0.
memtable::PieceRef ImpliedRoot(uint64_t length);

// The position in the string of the first byte below an implied piece.
uint64_t OffsetOfImplied(const memtable::PieceRef& piece);

class ChunkTreeReader {
 public:
  using GetChunk = std::function<Result<std::string>(uint64_t index)>;
  explicit ChunkTreeReader(GetChunk get_chunk) : get_chunk_(std::move(get_chunk)) {}

  // A node is computed, and only a page reads the disk. Neighbouring pages share that read.
  Result<memtable::TreePart> Read(const memtable::PieceRef& piece);

 private:
  Result<memtable::TreePart> ReadPage(const memtable::PieceRef& piece, uint64_t offset);

  const GetChunk get_chunk_;
  std::optional<uint64_t> chunk_index_;
  std::string chunk_;
};

}  // namespace holdfast::snapshot
