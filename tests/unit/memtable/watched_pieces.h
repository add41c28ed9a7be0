// A cold tier in memory, for tests of windows and plans. It belongs to one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "memtable/tree/collection.h"
#include "memtable/tree/stored_value.h"
#include "snapshot/format/piece_format.h"

namespace holdfast::memtable {

// Stores pieces in their real format, and knows how many of the pages that it has read are in use.
class WatchedPieces : public PieceSource {
 public:
  void Land(const CollectionImage& image) {
    for (const PageTree* tree : {&image.pages, &image.second}) {
      if (!tree->empty()) LandPart(tree->root(), tree->height(), tree->hold()->kind());
    }
  }
  uint64_t NextNumber() const override { return pieces_.size() + 1; }
  Result<std::vector<TreePart>> Read(const TreeHold& hold, std::span<const PieceRef> refs,
                                     ReadExtent) override {
    if (++reads > good_reads) return MakeError(ErrorCode::kIoError, "a bad sector");
    std::vector<TreePart> parts;
    for (const PieceRef& ref : refs) parts.push_back(PartOf(hold, ref));
    std::erase_if(pages_, [](const BlockRef& page) { return !page->Shared(); });
    most_pages = std::max(most_pages, pages_.size());
    return parts;
  }
  TreePart Fault(const TreeHold& hold, const PieceRef& ref) override {
    ++faults;
    return PartOf(hold, ref);
  }

  uint64_t reads = 0;
  uint64_t good_reads = UINT64_MAX;
  uint64_t faults = 0;
  size_t most_pages = 0;

 private:
  void LandPart(const TreeChild& child, uint8_t height, TreeKind kind) {
    if (child.cold() || PieceMark::Of(child, height).landed()) return;
    std::string bytes;
    if (height == 0) {
      bytes = FirstRunBelow(child, 0);
    } else {
      auto& node = *static_cast<TreeNode*>(child.below);
      for (const TreeChild& below : node.all()) LandPart(below, node.level, kind);
      node.stored_bytes = 0;
      for (const snapshot::StoredChild& stored : snapshot::ChildrenToStore(node, kind)) {
        snapshot::AppendChild(bytes, stored, kind);
        node.stored_bytes += stored.piece.bytes;
      }
      node.stored_bytes += bytes.size();
    }
    PieceMark::Of(child, height).SetNumber(NextNumber());
    PieceMark::Of(child, height).SetLanded();
    pieces_.push_back(std::move(bytes));
  }
  TreePart PartOf(const TreeHold& hold, const PieceRef& ref) {
    const std::string& bytes = pieces_.at(ref.number - 1);
    if (ref.height == 0) {
      TreePart page = TreePart::OfPage(ref, bytes);
      pages_.push_back(BlockRef::Share(static_cast<CountedBlock*>(page.child().below)));
      return page;
    }
    const auto stored = snapshot::DecodeNode(bytes, ref, hold.kind()).value();
    std::vector<TreeChild> children;
    children.reserve(stored.size());
    for (const auto& child : stored) children.push_back(ColdChild(child.piece, child.fence));
    return TreePart::OfNode(ref, children);
  }

  std::vector<std::string> pieces_;
  std::vector<BlockRef> pages_;
};

}  // namespace holdfast::memtable
