#include "memtable/tree/page_walk.h"

#include <algorithm>
#include <span>
#include <vector>

#include "holdfast/check.h"
#include "memtable/tree/stored_value.h"

namespace holdfast::memtable {
namespace {

constexpr uint64_t kWindowBytes = uint64_t{256} << 10;

// A child, and the part of a range that lies below it.
struct Overlap {
  const TreeChild* child;
  RankRange part;
};

const TreeNode& NodeOf(const TreeChild& child) {
  return *static_cast<const TreeNode*>(child.below);
}

// Calls `take` in ascending order for each child that has items of the range, until it returns
// false. Returns false in that case.
template <typename Take>
bool ForEachOverlap(const TreeNode& node, const RankRange& range, const Take& take) {
  uint64_t before = 0;
  for (const TreeChild& child : node.all()) {
    if (before >= range.end) break;
    const RankRange part{.first = range.first - std::min(range.first, before),
                         .end = std::min(range.end - before, child.items),
                         .backwards = range.backwards};
    if (part.size() > 0 && !take(Overlap{&child, part})) return false;
    before += child.items;
  }
  return true;
}

// Subtracts the cold bytes of the range from `room`. Returns false as soon as they do not fit.
bool ColdBytesFit(const TreeNode& node, const RankRange& range, uint64_t& room) {
  return ForEachOverlap(node, range, [&](const Overlap& overlap) {
    const TreeChild& child = *overlap.child;
    if (!child.cold()) return node.level == 0 || ColdBytesFit(NodeOf(child), overlap.part, room);
    const uint64_t bytes = (child.stored_bytes / child.items + 1) * overlap.part.size();
    if (bytes > room) return false;
    room -= bytes;
    return true;
  });
}

bool AddSize(const TreeNode& node, const RankRange& range, uint64_t most_bytes, RangeSize& size) {
  return ForEachOverlap(node, range, [&](const Overlap& overlap) {
    const TreeChild& child = *overlap.child;
    if (!child.cold() && node.level > 0)
      return AddSize(NodeOf(child), overlap.part, most_bytes, size);
    const uint64_t whole =
        child.cold() ? child.stored_bytes : static_cast<const CountedBlock*>(child.below)->size;
    const uint64_t bytes = std::min(whole, (whole / child.items + 1) * overlap.part.size());
    size.items += overlap.part.size();
    size.bytes += bytes;
    if (child.cold()) size.cold_bytes += bytes;
    return size.bytes <= most_bytes;
  });
}

uint64_t UnsharedBytesBelow(const TreeChild& child, uint8_t height) {
  if (child.cold()) return 0;
  if (height == 0) {
    const auto& page = *static_cast<const CountedBlock*>(child.below);
    return page.Shared() ? 0 : page.AllocatedBytes();
  }
  const TreeNode& node = NodeOf(child);
  if (node.Shared()) return 0;
  uint64_t bytes = AllocatedBytesOf(node);
  for (const TreeChild& below : node.all()) bytes += UnsharedBytesBelow(below, node.level);
  return bytes;
}

class RangeWalk {
 public:
  RangeWalk(const TreeHold* hold, const VisitPage& visit) : hold_(hold), visit_(visit) {}

  // The child is in memory.
  Status Enter(const TreeChild& child, uint8_t height, const RankRange& range) {
    if (height == 0) {
      ended_ = !visit_(static_cast<const CountedBlock*>(child.below)->view(), range);
      return {};
    }
    const TreeNode& node = NodeOf(child);
    std::vector<Overlap> overlaps;
    ForEachOverlap(node, range, [&](const Overlap& overlap) {
      overlaps.push_back(overlap);
      return true;
    });
    if (range.backwards) std::ranges::reverse(overlaps);
    for (std::span<const Overlap> rest = overlaps; !rest.empty() && !ended_;) {
      const size_t count = WindowSize(rest);
      HF_TRY_STATUS(EnterWindow(rest.first(count), node.level));
      rest = rest.subspan(count);
    }
    return {};
  }

 private:
  // Returns how many of the children are read together. It is at least one, however large that is.
  static size_t WindowSize(std::span<const Overlap> overlaps) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < overlaps.size(); ++i) {
      if (overlaps[i].child->cold()) bytes += overlaps[i].child->stored_bytes;
      if (bytes > kWindowBytes) return std::max<size_t>(i, 1);
    }
    return overlaps.size();
  }

  Status EnterWindow(std::span<const Overlap> window, uint8_t height) {
    std::vector<PieceRef> cold;
    for (const Overlap& overlap : window) {
      if (overlap.child->cold()) cold.push_back(RefOf(*overlap.child, height, hold_->kind()));
    }
    std::vector<TreePart> parts;
    if (!cold.empty()) parts = HF_TRY(hold_->source().Read(*hold_, cold, ReadExtent::kPiece));
    HF_CHECK(parts.size() == cold.size());
    auto part = parts.begin();
    for (const Overlap& overlap : window) {
      const TreeChild& child = overlap.child->cold() ? (part++)->child() : *overlap.child;
      HF_TRY_STATUS(Enter(child, height, overlap.part));
      if (ended_) break;
    }
    return {};
  }

  const TreeHold* const hold_;
  const VisitPage& visit_;
  bool ended_ = false;
};

}  // namespace

bool ColdBytesExceed(const PageTree& tree, const RankRange& range, uint64_t most) {
  if (!tree.HasColdParts() || most == UINT64_MAX) return false;
  return !ColdBytesFit(NodeOf(tree.root()), range, most);
}

RangeSize SizeOfRange(const PageTree& tree, const RankRange& range, uint64_t most_bytes) {
  RangeSize size;
  if (!tree.empty()) AddSize(NodeOf(tree.root()), range, most_bytes, size);
  return size;
}

uint64_t UnsharedBytes(const PageTree& tree) {
  return tree.empty() ? 0 : UnsharedBytesBelow(tree.root(), tree.height());
}

Status WalkRange(const PageTree& tree, const RankRange& range, const VisitPage& visit) {
  HF_CHECK(!tree.HasColdParts() || tree.hold() != nullptr);
  if (tree.empty()) return {};
  return RangeWalk(tree.hold().get(), visit).Enter(tree.root(), tree.height(), range);
}

}  // namespace holdfast::memtable
