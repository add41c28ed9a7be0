#include "snapshot/pieces/piece_writer.h"

#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/format/piece_format.h"

namespace holdfast::snapshot {

using memtable::PieceMark;
using memtable::TreeChild;

bool PieceWriter::Add(const memtable::CollectionImage& image, uint64_t most_bytes) {
  HF_CHECK(image.InPieces());
  most_bytes_ = most_bytes;
  for (const memtable::PageTree* tree : {&image.pages, &image.second}) {
    if (tree->IsStored()) continue;
    // N5: without a floor, the sweep could remove the new pieces before a row names them.
    HF_CHECK(tree->hold() != nullptr && tree->hold()->has_floor());
    HF_CHECK(tree->hold()->value() == image.pages.hold()->value());
    if (!AddPart(*tree->hold(), tree->root(), tree->height())) return false;
  }
  return true;
}

// A part with an older number belongs to a landing that failed, and is put again under that number.
bool PieceWriter::AddPart(const memtable::TreeHold& hold, const TreeChild& child, uint8_t height) {
  if (child.cold()) return true;
  PieceMark mark = PieceMark::Of(child, height);
  if (mark.landed() || mark.number() >= first_number_) return true;
  if (bytes_ >= most_bytes_) return false;
  std::string_view bytes;
  if (height == 0) {
    bytes = static_cast<const CountedBlock*>(child.below)->view();
  } else {
    auto& node = *static_cast<memtable::TreeNode*>(child.below);
    for (const TreeChild& below : node.all()) {
      if (!AddPart(hold, below, node.level)) return false;
    }
    bytes = Encode(node, hold.kind());
  }
  if (mark.number() == 0) mark.SetNumber(store_.TakeNumber());
  put_(hold.value()->id(), mark.number(), bytes);
  bytes_ += bytes.size();
  marks_.push_back(mark);
  return true;
}

std::string_view PieceWriter::Encode(memtable::TreeNode& node, memtable::TreeKind kind) {
  constexpr size_t kUsualChildBytes = 18;
  std::string& bytes = nodes_.emplace_back();
  bytes.reserve(node.count * kUsualChildBytes);
  uint64_t bytes_below = 0;
  uint64_t tally = 0;
  for (const StoredChild& child : ChildrenToStore(node, kind)) {
    AppendChild(bytes, child, kind);
    bytes_below += child.piece.bytes;
    tally += child.piece.tally;
  }
  node.stored_bytes = bytes_below + bytes.size();
  node.tally = tally;
  return bytes;
}

std::string PieceWriter::Describe(const memtable::CollectionImage& image, ColdHeader& header) {
  const TreeRoots roots = {memtable::RootRefOf(image.pages), memtable::RootRefOf(image.second)};
  HF_CHECK(header.size ==
           (header.type == memtable::ValueType::kStream ? roots[0].tally : roots[0].items));
  header.paged = true;
  header.value_id = image.pages.hold()->value()->id();
  header.shape = image.shape;
  header.payload_bytes = roots[0].bytes + roots[1].bytes;
  return EncodeRoots(roots);
}

void PieceWriter::MarkLanded() {
  for (PieceMark mark : marks_) {
    HF_CHECK(mark.number() != 0);
    mark.SetLanded();
  }
  marks_.clear();
}

}  // namespace holdfast::snapshot
