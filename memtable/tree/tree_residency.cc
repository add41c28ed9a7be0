#include "memtable/tree/tree_residency.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/tree/paged_items.h"
#include "memtable/tree/short_fence.h"

namespace holdfast::memtable {
namespace {

using Place = PageTree::Place;
using TakeRun = std::function<Status(std::string_view run)>;

void AddUnstored(const TreeChild& child, uint8_t height, uint64_t most, uint64_t& bytes) {
  if (bytes > most || child.cold() || PieceMark::Of(child, height).landed()) return;
  if (height == 0) {
    bytes += static_cast<const CountedBlock*>(child.below)->capacity;
    return;
  }
  const auto& node = *static_cast<const TreeNode*>(child.below);
  bytes += sizeof(TreeChild) * node.capacity;
  for (const TreeChild& below : node.all()) AddUnstored(below, node.level, most, bytes);
}

uint64_t ColdBytesBelow(const TreeChild& child, uint8_t height) {
  if (child.cold()) return child.stored_bytes;
  if (height == 0) return 0;
  const auto& node = *static_cast<const TreeNode*>(child.below);
  uint64_t bytes = 0;
  for (const TreeChild& below : node.all()) bytes += ColdBytesBelow(below, node.level);
  return bytes;
}

Status WalkPages(const TreeHold* hold, const TreeChild& child, uint8_t height,
                 const TakeRun& take) {
  if (height == 0) return take(static_cast<const CountedBlock*>(child.below)->view());
  const auto& node = *static_cast<const TreeNode*>(child.below);
  std::vector<PieceRef> cold;
  for (const TreeChild& below : node.all()) {
    if (below.cold()) cold.push_back(RefOf(below, node.level, hold->kind()));
  }
  std::vector<TreePart> parts;
  if (!cold.empty()) parts = HF_TRY(hold->source().Read(*hold, cold, ReadExtent::kPiece));
  HF_CHECK(parts.size() == cold.size());
  auto part = parts.begin();
  for (const TreeChild& below : node.all())
    HF_TRY_STATUS(WalkPages(hold, below.cold() ? (part++)->child() : below, node.level, take));
  return {};
}

// The node belongs to this tree alone.
void EvictChild(TreeNode& node, size_t index, TreeKind kind, TreeTotals& totals,
                EvictedPages& result) {
  TreeChild& child = node.children()[index];
  HF_CHECK(PieceMark::Of(child, node.level).landed());
  const TreeChild cold = ColdChild(RefOf(child, node.level, kind), ShortFenceOf(node, index, kind));
  const uint64_t before = totals.bytes;
  totals -= TotalsOf(child, node.level);
  totals += TotalsOf(cold, node.level);
  ReleaseChild(std::exchange(child, cold), node.level);
  result.freed_bytes += before - std::min(before, totals.bytes);
}

// A node leads to many pages and is smaller than one, so it stays longer. While pages take a good
// part of the tree's memory, the hand looks at a node only on about one lap in eight. Nodes that
// are no longer used therefore still leave. The size of the tree changes from lap to lap, and picks
// the laps without any state in the node.
bool HandPassesOver(const TreeNode& node, const TreeTotals& totals) {
  constexpr uint64_t kUsualPageBytes = kMostPageBytes * 3 / 4;
  constexpr uint64_t kPartOfTree = 3;
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  constexpr int kAllButThreeBits = 61;
  if (totals.pages * kUsualPageBytes < totals.bytes / kPartOfTree) return false;
  return (PieceMark(node).number() + totals.bytes) * kGoldenRatio >> kAllButThreeBits != 0;
}

}  // namespace

void TreeResidency::Back(std::shared_ptr<StoredValue> value, TreeKind kind) {
  HF_CHECK(tree_.hold_ == nullptr && !tree_.HasColdParts());
  HF_CHECK(tree_.empty() || PieceMark(tree_.RootNode()).number() == 0);
  tree_.hold_ = std::make_shared<const TreeHold>(std::move(value), HeldPieces{.kind = kind});
}

Status TreeResidency::Open(std::shared_ptr<const TreeHold> hold) {
  HF_CHECK(tree_.empty() && tree_.hold_ == nullptr && hold->base().number != 0);
  const std::vector<TreePart> root =
      HF_TRY(hold->source().Read(*hold, {&hold->base(), 1}, ReadExtent::kPiece));
  tree_.root_ = root.front().child();
  tree_.totals_ = root.front().totals();
  ShareChild(tree_.root_, root.front().height());
  tree_.hold_ = std::move(hold);
  return {};
}

void TreeResidency::Rebase(const PageTree& written, uint64_t next_number) {
  if (written.hold_ == nullptr || tree_.hold_ == nullptr) return;
  HF_CHECK(written.IsStored() && written.hold_->value() == tree_.hold_->value());
  const PieceRef base = RootRefOf(written);
  const bool same = tree_.IsStored() && RootRefOf(tree_).number == base.number;
  tree_.hold_ = std::make_shared<const TreeHold>(
      tree_.hold_->value(), HeldPieces{.kind = tree_.hold_->kind(),
                                       .base = base,
                                       .floor = same ? HeldPieces::kNoFloor : next_number});
}

// ---- bringing parts in

TreeGap TreeResidency::GapAt(const Place& place) const {
  const TreeChild& child = PageTree::LeafOf(place);
  HF_DCHECK(child.cold());
  return {.place = place,
          .first = tree_.ItemsBefore(place),
          .piece = RefOf(child, place.last().node->level, tree_.hold_->kind())};
}

// The ranks count from the node's first item.
bool TreeResidency::FindGap(Place& place, TreeNode* node, uint64_t first, uint64_t end) const {
  uint64_t before = 0;
  for (size_t i = 0; i < node->count && before < end; before += node->children()[i++].items) {
    const TreeChild& child = node->children()[i];
    if (before + child.items <= first || (node->level == 0 && !child.cold())) continue;
    place.Push(node, i);
    if (child.cold() || FindGap(place, static_cast<TreeNode*>(child.below),
                                first - std::min(first, before), end - before))
      return true;
    --place.levels_;
  }
  return false;
}

std::optional<TreeGap> TreeResidency::FirstGap(uint64_t first, uint64_t end) const {
  if (!tree_.HasColdParts() || first >= end) return std::nullopt;
  Place place;
  if (!FindGap(place, static_cast<TreeNode*>(tree_.root_.below), first, end)) return std::nullopt;
  return GapAt(place);
}

std::optional<TreeGap> TreeResidency::GapAtKey(uint64_t key) const {
  if (!tree_.HasColdParts()) return std::nullopt;
  Place place;
  for (const TreeChild* child = &tree_.root_; !child->cold(); child = &PageTree::LeafOf(place)) {
    if (place && place.last().node->level == 0) return std::nullopt;
    auto* node = static_cast<TreeNode*>(child->below);
    PageTree::Fetch(node, PageTree::kNodeBytes);
    place.Push(node, PageTree::IndexOfKey(*node, key));
  }
  return GapAt(place);
}

bool TreeResidency::NextGapInNode(TreeGap& gap, bool forward) const {
  Place place = gap.place;
  auto& [node, index] = place.steps_[place.levels_ - 1];
  while (forward ? index + 1 < node->count : index > 0) {
    index = forward ? index + 1 : index - 1;
    if (!node->children()[index].cold()) continue;
    gap = GapAt(place);
    return true;
  }
  return false;
}

// N3: other trees keep what they have in memory, and no thread sees one of its nodes change.
void TreeResidency::UnsharePath(Place& place) {
  for (size_t level = 0; level < place.levels_; ++level) {
    TreeChild& holder = tree_.Above(place, level);
    tree_.Unshare(holder);
    place.steps_[level].node = static_cast<TreeNode*>(holder.below);
  }
}

void TreeResidency::Fill(TreeGap& gap, const TreePart& part) {
  HF_CHECK(part.height() == gap.piece.height);
  UnsharePath(gap.place);
  part.Replace(PageTree::At(gap.place, gap.place.levels_ - 1), tree_.totals_);
  PieceMark::Of(part.child(), part.height()).NoteUse();
}

// Returns the pieces of the gap and of the next gaps in its node, which can be read together.
std::vector<PieceRef> TreeResidency::PiecesFrom(TreeGap gap) const {
  std::vector<PieceRef> pieces = {gap.piece};
  while (NextGapInNode(gap, /*forward=*/true)) pieces.push_back(gap.piece);
  return pieces;
}

void TreeResidency::FillFrom(TreeGap gap, std::span<const TreePart> parts) {
  for (size_t i = 0; i < parts.size(); ++i) {
    Fill(gap, parts[i]);
    const bool has_next = NextGapInNode(gap, /*forward=*/true);
    HF_CHECK(has_next == (i + 1 < parts.size()));
  }
}

bool TreeResidency::ReadRestIfCached() {
  for (auto gap = FirstGap(0, tree_.items()); gap; gap = FirstGap(gap->first, tree_.items())) {
    const auto parts = tree_.hold_->source().ReadCached(*tree_.hold_, PiecesFrom(*gap));
    if (!parts) return false;
    FillFrom(*gap, *parts);
  }
  return true;
}

Status TreeResidency::ReadRest() {
  for (auto gap = FirstGap(0, tree_.items()); gap; gap = FirstGap(gap->first, tree_.items())) {
    const TreeHold& hold = *tree_.hold_;
    const std::vector<PieceRef> pieces = PiecesFrom(*gap);
    FillFrom(*gap, HF_TRY(hold.source().Read(hold, pieces, ReadExtent::kSubtree)));
  }
  HF_CHECK(!tree_.HasColdParts());
  return {};
}

Status TreeResidency::ReadKey(uint64_t key) {
  while (std::optional<TreeGap> gap = GapAtKey(key)) {
    const TreeHold& hold = *tree_.hold_;
    Fill(*gap, HF_TRY(hold.source().Read(hold, {&gap->piece, 1}, ReadExtent::kPiece)).front());
  }
  return {};
}

// ---- evicting parts

void TreeResidency::EvictPages(Place& place, EvictedPages& result) {
  for (size_t i = 0; i < place.last().node->count; ++i) {
    const TreeChild& child = place.last().node->children()[i];
    if (child.cold()) continue;
    PieceMark mark = PieceMark::Of(child, 0);
    if (!mark.landed()) continue;
    if (mark.used()) {
      mark.ForgetUse();
      result.spared_bytes += static_cast<const CountedBlock*>(child.below)->capacity;
    } else {
      UnsharePath(place);
      EvictChild(*place.last().node, i, tree_.hold_->kind(), tree_.totals_, result);
    }
  }
}

// A node leaves after all its children. The root stays.
void TreeResidency::EvictNode(Place& place, EvictedPages& result) {
  const TreeNode& node = *place.last().node;
  if (place.levels_ == 1 || !std::ranges::all_of(node.all(), &TreeChild::cold)) return;
  PieceMark mark(node);
  if (!mark.landed() || HandPassesOver(node, tree_.totals_)) return;
  if (mark.used()) {
    mark.ForgetUse();
    result.spared_bytes += AllocatedBytesOf(node);
  } else {
    --place.levels_;
    UnsharePath(place);
    EvictChild(*place.last().node, place.last().index, tree_.hold_->kind(), tree_.totals_, result);
  }
}

void TreeResidency::EvictPages(uint64_t& hand, EvictedPages& result) {
  HF_CHECK(tree_.hold_ != nullptr);
  Place place = tree_.PathInMemory(hand);
  const TreeNode& node = *place.last().node;
  hand = tree_.ItemsBefore(place);
  // Above the lowest level the path has ended at a cold child. The next one in memory is visited
  // next.
  for (const TreeChild& child : node.all().subspan(place.last().index)) {
    if (node.level > 0 && !child.cold()) return;
    hand += child.items;
  }
  if (node.level == 0) EvictPages(place, result);
  EvictNode(place, result);
}

void TreeResidency::EvictBelow(TreeChild& holder, EvictedPages& result) {
  tree_.Unshare(holder);
  auto& node = *static_cast<TreeNode*>(holder.below);
  for (size_t i = 0; i < node.count; ++i) {
    TreeChild& child = node.children()[i];
    if (child.cold()) continue;
    if (node.level > 0) EvictBelow(child, result);
    if (PieceMark::Of(child, node.level).landed())
      EvictChild(node, i, tree_.hold_->kind(), tree_.totals_, result);
  }
}

void TreeResidency::EvictAll() {
  if (tree_.empty()) return;
  HF_CHECK(tree_.hold_ != nullptr);
  EvictedPages result;
  EvictBelow(tree_.root_, result);
}

void TreeResidency::EvictUnsharedBelow(TreeNode& node, EvictedPages& result) {
  for (size_t i = 0; i < node.count; ++i) {
    TreeChild& child = node.children()[i];
    if (child.cold()) continue;
    const bool landed = PieceMark::Of(child, node.level).landed();
    if (node.level == 0) {
      if (!landed || static_cast<const CountedBlock*>(child.below)->Shared()) continue;
    } else {
      auto& below = *static_cast<TreeNode*>(child.below);
      if (below.Shared()) continue;
      if (!landed || node.level > 1) {
        EvictUnsharedBelow(below, result);
        continue;
      }
      EvictBelow(child, result);
    }
    EvictChild(node, i, tree_.hold_->kind(), tree_.totals_, result);
  }
}

void TreeResidency::EvictUnshared() {
  if (tree_.empty()) return;
  HF_CHECK(tree_.hold_ != nullptr);
  auto& root = *static_cast<TreeNode*>(tree_.root_.below);
  EvictedPages result;
  if (!root.Shared()) EvictUnsharedBelow(root, result);
}

// ---- whole trees

PieceRef RootRefOf(const PageTree& tree) {
  if (tree.empty()) return {};
  PieceRef root = RefOf(tree.root(), tree.height(), tree.hold()->kind());
  root.key = 0;
  return root;
}

uint64_t UnstoredBytes(const PageTree& tree, uint64_t most) {
  uint64_t bytes = 0;
  if (!tree.empty()) AddUnstored(tree.root(), tree.height(), most, bytes);
  return bytes;
}

uint64_t ColdBytes(const PageTree& tree) {
  return tree.HasColdParts() ? ColdBytesBelow(tree.root(), tree.height()) : 0;
}

Status ForEachPage(const PageTree& tree, const TakeRun& take) {
  HF_CHECK(!tree.HasColdParts() || tree.hold() != nullptr);
  return tree.empty() ? Status() : WalkPages(tree.hold().get(), tree.root(), tree.height(), take);
}

Status ReadRest(Collection& collection) {
  HF_TRY_STATUS(TreeResidency(collection.pages).ReadRest());
  return TreeResidency(collection.second).ReadRest();
}

// Both trees are tried, so that what they lack is requested together.
bool ReadRestIfCached(Collection& collection) {
  const bool has_first = TreeResidency(collection.pages).ReadRestIfCached();
  return TreeResidency(collection.second).ReadRestIfCached() && has_first;
}

}  // namespace holdfast::memtable
