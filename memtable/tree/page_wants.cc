#include "memtable/tree/page_wants.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::memtable {
namespace {

constexpr uint64_t kMostAheadBytes = uint64_t{256} << 10;

}  // namespace

// What faults have read is not in the trees, so it would hide cold children from a probe.
PageWants::PageWants(Collection& collection, Arrivals arrivals)
    : collection_(collection), arrivals_(std::move(arrivals)) {
  TreeResidency(collection_.pages).ForgetFaults();
  TreeResidency(collection_.second).ForgetFaults();
}

PageWants PageWants::Measuring(Collection& collection, uint64_t most_bytes) {
  HF_CHECK(most_bytes != 0);
  PageWants wants(collection, [](uint64_t) -> const TreePart* { return nullptr; });
  wants.most_measured_bytes_ = most_bytes;
  return wants;
}

// Returns whether the gap was filled.
bool PageWants::Bring(PageTree& tree, TreeGap gap, ReadExtent extent, ReadAhead ahead) {
  TreeResidency residency(tree);
  const TreePart* part = arrivals_(gap.piece.number);
  if (part != nullptr) {
    residency.Fill(gap, *part);
  } else {
    missing_.push_back({.hold = &tree.hold(), .piece = gap.piece, .extent = extent});
  }
  if (ahead == ReadAhead::kNone || gap.piece.height > 0) return part != nullptr;
  uint64_t bytes = 0;
  while (residency.NextGapInNode(gap, ahead == ReadAhead::kForward)) {
    bytes += gap.piece.bytes;
    if (bytes > kMostAheadBytes) break;
    if (const TreePart* next = arrivals_(gap.piece.number)) {
      residency.Fill(gap, *next);
    } else if (part == nullptr) {
      missing_.push_back({.hold = &tree.hold(), .piece = gap.piece, .ahead = true});
    }
  }
  return part != nullptr;
}

bool PageWants::Key(WhichTree which, uint64_t hash) {
  PageTree& tree = Tree(which);
  while (const std::optional<TreeGap> gap = TreeResidency(tree).GapAtKey(hash)) {
    if (!Bring(tree, *gap, ReadExtent::kPiece, ReadAhead::kNone)) return false;
  }
  return true;
}

bool PageWants::Ranks(WhichTree which, uint64_t first, uint64_t end, ReadAhead ahead) {
  PageTree& tree = Tree(which);
  if (is_measuring()) [[unlikely]] {
    const RangeSize size = SizeOfRange(tree, {.first = first, .end = end}, most_measured_bytes_);
    measured_.cold_bytes += size.cold_bytes;
    if (which == WhichTree::kFirst) {
      measured_.items += size.items;
      measured_.bytes += size.bytes;
    }
    return !TreeResidency(tree).FirstGap(first, end);
  }
  bool complete = true;
  uint64_t from = first;
  while (const std::optional<TreeGap> gap = TreeResidency(tree).FirstGap(from, end)) {
    const uint64_t behind = gap->first + gap->piece.items;
    const bool whole = gap->piece.height > 0 && gap->first >= first && behind <= end;
    const bool outermost = ahead == ReadAhead::kForward ? behind >= end : gap->first <= first;
    const bool filled = Bring(tree, *gap, whole ? ReadExtent::kSubtree : ReadExtent::kPiece,
                              outermost ? ahead : ReadAhead::kNone);
    complete &= filled;
    from = filled ? std::max(from, gap->first) : behind;
  }
  return complete;
}

bool PageWants::All() {
  const bool first = Ranks(WhichTree::kFirst, 0, UINT64_MAX);
  return Ranks(WhichTree::kSecond, 0, UINT64_MAX) && first;
}

bool PageWants::Part(WhichTree which, uint64_t rank, ReadAhead ahead) {
  const std::optional<TreeGap> gap = TreeResidency(Tree(which)).FirstGap(rank, rank + 1);
  HF_CHECK(gap.has_value());
  return Bring(Tree(which), *gap, ReadExtent::kPiece, ahead);
}

void PageWants::SetProbed(bool probed) {
  TreeResidency(collection_.pages).SetProbed(probed);
  TreeResidency(collection_.second).SetProbed(probed);
}

bool PageWants::Probe(const std::function<void()>& read, ReadAhead ahead) {
  while (true) {
    std::optional<PageTree::Miss> miss;
    SetProbed(true);
    try {
      read();
    } catch (const PageTree::Miss& thrown) {
      miss = thrown;
    } catch (...) {
      SetProbed(false);
      throw;
    }
    SetProbed(false);
    if (!miss) return true;
    HF_CHECK(miss->tree == &collection_.pages || miss->tree == &collection_.second);
    const WhichTree which =
        miss->tree == &collection_.pages ? WhichTree::kFirst : WhichTree::kSecond;
    if (!Part(which, miss->rank, ahead)) return false;
  }
}

}  // namespace holdfast::memtable
