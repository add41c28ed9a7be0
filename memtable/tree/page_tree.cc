#include "memtable/tree/page_tree.h"

#include <algorithm>
#include <span>

#include "memtable/run.h"
#include "memtable/tree/child_search.h"
#include "memtable/tree/stored_value.h"
#include "memtable/tree/tree_window.h"
#include "memtable/tree/zero_page.h"

namespace holdfast::memtable {
namespace {

using Node = PageTree::Node;
using Child = PageTree::Child;

uint64_t ItemsBelow(const Node& node) {
  uint64_t items = 0;
  for (size_t i = 0; i < node.count; ++i) items += node.children()[i].items;
  return items;
}

}  // namespace

// N5: the copy may be written to the tier, and then gives numbers to parts of the original.
PageTree::PageTree(const PageTree& other) : root_(other.root_), totals_(other.totals_) {
  if (other.hold_ != nullptr && !other.hold_->has_floor() && !other.IsStored())
    // NOLINTNEXTLINE(bugprone-copy-constructor-mutates-argument): both trees share the new hold.
    other.hold_ = other.hold_->WithFloor();
  hold_ = other.hold_;
  if (!empty()) ShareChild(root_, height());
}

PageTree::~PageTree() {
  if (!empty()) ReleaseChild(root_, height());
}

// ---- cold children

CountedBlock* PageTree::UsePage(const Place& place) const {
  auto* page = static_cast<CountedBlock*>(Below(place));
  PieceMark(*page).NoteUse();
  PieceMark(*place.last().node).NoteUse();
  return page;
}

void* PageTree::Fault(const Place& place) const {
  if (probed_) throw Miss{this, ItemsBefore(place)};
  if (window_ != nullptr) window_->Read(*this, place);
  return Faulted(LeafOf(place), place.last().node->level).child().below;
}

const TreePart& PageTree::Faulted(const Child& cold, uint8_t height) const {
  HF_CHECK(hold_ != nullptr && !probed_);
  const PieceRef piece = RefOf(cold, height, hold_->kind());
  if (faulted_ == nullptr) faulted_ = std::make_unique<std::map<uint64_t, TreePart>>();
  auto found = faulted_->find(piece.number);
  if (found != faulted_->end()) return found->second;
  if (window_ != nullptr) {
    window_->ReadPieces(*this, {&piece, 1});
    return faulted_->at(piece.number);
  }
  return faulted_->emplace(piece.number, hold_->source().Fault(*hold_, piece)).first->second;
}

// The parent belongs to this tree alone.
void PageTree::BringIn(Child& cold, uint8_t height) {
  Faulted(cold, height).Replace(cold, totals_);
  faulted_->erase(PieceMark::Of(cold, height).number());
}

PageTree::Place PageTree::PathInMemory(uint64_t rank) const {
  HF_CHECK(rank < items());
  Place place;
  for (const Child* child = &root_;;) {
    auto* node = static_cast<Node*>(child->below);
    for (child = node->children(); rank >= child->items; ++child) rank -= child->items;
    place.Push(node, static_cast<size_t>(child - node->children()));
    if (node->level == 0 || child->cold()) return place;
  }
}

// ---- finding

size_t PageTree::IndexOfKey(const Node& node, uint64_t key) { return ChildForKey(node, key); }

template <bool kForward>
bool PageTree::Move(Place& place, bool only_in_memory) const {
  const auto at_end = [](const Place::Step& step) {
    return kForward ? step.index + 1 == step.node->count : step.index == 0;
  };
  while (place && at_end(place.last())) --place.levels_;
  if (!place) return false;
  size_t& index = place.steps_[place.levels_ - 1].index;
  index = kForward ? index + 1 : index - 1;
  while (!only_in_memory || !LeafOf(place).cold()) {
    if (place.last().node->level == 0) return true;
    auto* node = static_cast<Node*>(Below(place));
    place.Push(node, kForward ? 0 : size_t{node->count} - 1);
  }
  place.levels_ = 0;
  return false;
}

bool PageTree::Next(Place& place) const { return Move<true>(place, false); }
bool PageTree::Previous(Place& place) const { return Move<false>(place, false); }
bool PageTree::NextInMemory(Place& place) const { return Move<true>(place, true); }
bool PageTree::PreviousInMemory(Place& place) const { return Move<false>(place, true); }

bool PageTree::IsFirst(const Place& place) {
  return std::ranges::all_of(std::span(place.steps_).first(place.levels_),
                             [](const Place::Step& step) { return step.index == 0; });
}

bool PageTree::IsLast(const Place& place) {
  return std::ranges::all_of(
      std::span(place.steps_).first(place.levels_),
      [](const Place::Step& step) { return step.index + 1 == step.node->count; });
}

PageTree::Place PageTree::AtRank(uint64_t& rank) const {
  HF_CHECK(rank < items());
  return Descend([&rank](const Node& node) {
    size_t index = 0;
    for (; rank >= node.children()[index].items; ++index) rank -= node.children()[index].items;
    return index;
  });
}

uint64_t PageTree::ItemsBefore(const Place& place) const {
  uint64_t items = 0;
  for (size_t level = 0; level < place.levels_; ++level) {
    const auto& [node, index] = place.steps_[level];
    for (size_t i = 0; i < index; ++i) items += node->children()[i].items;
  }
  return items;
}

// ---- nodes

PageTree::Node* PageTree::NewNode(uint8_t level, size_t children) {
  Node* node = NewTreeNode(level, children);
  totals_.bytes += AllocatedBytesOf(*node);
  return node;
}

// Whose children have gone elsewhere.
void PageTree::FreeShell(Node* node) {
  HF_CHECK(node->references.load(std::memory_order_relaxed) == 1);
  totals_.bytes -= AllocatedBytesOf(*node);
  FreeTreeNode(node);
}

// A node that others share is copied; its children are shared by one more then. Asked from the root
// down, as whoever shares a node shares all below it. N3: the copy of a landed node has landed too.
void PageTree::Unshare(Child& child) {
  HF_DCHECK(!child.cold());
  auto* node = static_cast<Node*>(child.below);
  if (!node->Shared()) [[likely]]
    return;
  Node* copy = NewNode(node->level, node->capacity);
  copy->count = node->count;
  for (size_t i = 0; i < node->count; ++i) {
    copy->children()[i] = node->children()[i];
    ShareChild(copy->children()[i], copy->level);
  }
  if (const PieceMark original(*node); original.landed()) {
    copy->stored_bytes = node->stored_bytes;
    copy->tally = node->tally;
    PieceMark(*copy).SetNumber(original.number());
    PieceMark(*copy).SetLanded();
  }
  totals_.bytes -= AllocatedBytesOf(*node);
  ReleaseChild(child, static_cast<uint8_t>(copy->level + 1));
  child.below = copy;
}

// N2: the node is about to change. While it was cold, LowerKey may have stopped above it.
void PageTree::OwnNode(Child& child) {
  Unshare(child);
  auto* node = static_cast<Node*>(child.below);
  if (PieceMark(*node).number() == 0) [[likely]]
    return;
  PieceMark(*node).Clear();
  node->children()[0].key = std::min(node->children()[0].key, child.key);
}

// The nodes of a place may have been copied since it was found, for another one.
void PageTree::OwnNodes(Place& place) {
  for (size_t level = 0; level < place.levels_; ++level) {
    Child& holder = Above(place, level);
    if (holder.cold()) [[unlikely]]
      BringIn(holder, place.steps_[level - 1].node->level);
    const auto& node = *static_cast<const Node*>(holder.below);
    if (node.Shared() || PieceMark(node).number() != 0) [[unlikely]]
      OwnNode(holder);
    place.steps_[level].node = static_cast<Node*>(holder.below);
  }
}

CountedBlock* PageTree::OwnPath(Place& place) {
  OwnNodes(place);
  Child& leaf = At(place, place.levels_ - 1);
  if (leaf.cold()) [[unlikely]]
    BringIn(leaf, 0);
  return static_cast<CountedBlock*>(leaf.below);
}

// N2: the page is about to change. If it is shared, a copy takes its place later.
void PageTree::Own(Place& place) {
  const CountedBlock& page = *OwnPath(place);
  if (page.Shared() || PieceMark(page).number() == 0) [[likely]]
    return;
  CountChange(page);
  PieceMark(page).Clear();
}

// Room for so many children in the node that `child` holds, which nobody shares.
void PageTree::Widen(Child& child, size_t children) {
  auto* node = static_cast<Node*>(child.below);
  if (children <= node->capacity) return;
  Node* wide = NewNode(node->level, children);
  std::copy_n(node->children(), node->count, wide->children());
  wide->count = node->count;
  FreeShell(node);
  child.below = wide;
}

void PageTree::Insert(Child& holder, size_t at, const Child& added) {
  HF_CHECK(added.below != nullptr);
  Widen(holder, static_cast<Node*>(holder.below)->count + size_t{1});
  auto* node = static_cast<Node*>(holder.below);
  Child* children = node->children();
  std::copy_backward(children + at, children + node->count, children + node->count + 1);
  children[at] = added;
  ++node->count;
}

// Moves the children from there on to a node of their own.
PageTree::Node* PageTree::Split(Node* node, size_t from) {
  HF_CHECK(from <= node->count);
  Node* right = NewNode(node->level, node->count - from + 1);
  std::copy(node->children() + from, node->children() + node->count, right->children());
  right->count = static_cast<uint16_t>(node->count - from);
  node->count = static_cast<uint16_t>(from);
  return right;
}

// ---- pages

void PageTree::CountChange(const CountedBlock& page) {
  changed_bytes_ =
      static_cast<uint32_t>(std::min<uint64_t>(changed_bytes_ + page.size, UINT32_MAX));
}

CountedBlock* PageTree::Open(Place& place) {
  HF_CHECK(place);
  Own(place);
  CountedBlock* page = Block(place);
  if (page->Shared()) CountChange(*page);
  totals_.bytes -= page->AllocatedBytes();
  return page;
}

void PageTree::Close(Place& place, CountedBlock* page) {
  const auto before = static_cast<int64_t>(LeafOf(place).items);
  At(place, place.levels_ - 1).below = page;
  totals_.bytes += page->AllocatedBytes();
  CountItems(place, static_cast<int64_t>(ItemsOfPage(page->view())) - before);
}

void PageTree::CountItems(Place& place, int64_t added) {
  if (added == 0) return;
  const auto more = static_cast<uint64_t>(added);  // wraps if there are less
  for (size_t level = 0; level < place.levels_; ++level) At(place, level).items += more;
  root_.items += more;
}

char* PageTree::Overwrite(Place& place) {
  CountedBlock* page = Reach(place);
  if (page->Shared()) [[unlikely]] {
    page = Open(place);
    SpliceBlock(page, 0, 0, 0);
    Close(place, page);
  }
  HF_DCHECK(!page->Shared());
  // Own has left the mark if another thread gave up its share only after that check.
  PieceMark(*page).Clear();
  return page->data();
}

void PageTree::RecountAbove(Place& place, size_t level) {
  for (size_t i = level + 1; i-- > 0;)
    Above(place, i).items = ItemsBelow(*static_cast<const Node*>(Above(place, i).below));
}

void PageTree::InsertAfter(Place place, uint64_t key, CountedBlock* page) {
  CountChange(*page);
  Attach(place, key, page);
}

// The page that only moves keeps its mark, so the tier does not write it again.
void PageTree::InsertBefore(Place place, uint64_t key, CountedBlock* page) {
  HF_CHECK(place);
  CountChange(*page);
  CountedBlock* moved = OwnPath(place);
  totals_.bytes -= moved->AllocatedBytes();
  Close(place, page);
  Attach(place, key, moved);
}

void PageTree::Attach(Place& place, uint64_t key, CountedBlock* page) {
  Child added{.key = key, .items = ItemsOfPage(page->view()), .below = page};
  totals_ += TotalsOf(added, 0);
  if (empty()) {
    root_ = {.key = key, .below = NewNode(0, 1)};
    Insert(root_, 0, added);
    root_.items = added.items;
    return;
  }
  OwnNodes(place);
  for (size_t level = place.levels_; level-- > 0;) {
    Child& holder = Above(place, level);
    auto* node = static_cast<Node*>(holder.below);
    const size_t at = place.steps_[level].index + 1;
    if (node->count < kMostChildren) {
      Insert(holder, at, added);
      return RecountAbove(place, level);
    }
    // What grows at its end leaves full nodes behind.
    const size_t from = at == node->count ? at : node->count / 2;
    Child right{.below = Split(node, from)};
    if (at <= from && from < kMostChildren) {
      Insert(holder, at, added);
    } else {
      Insert(right, at - from, added);
    }
    holder.items = ItemsBelow(*static_cast<const Node*>(holder.below));
    const auto* split = static_cast<const Node*>(right.below);
    added = {.key = split->children()[0].key, .items = ItemsBelow(*split), .below = right.below};
  }
  const Child left = root_;
  root_.below = NewNode(static_cast<uint8_t>(static_cast<Node*>(left.below)->level + 1), 2);
  Insert(root_, 0, left);
  Insert(root_, 1, added);
  root_.items = left.items + added.items;
}

// What begins below `child` begins at a lower key from now on.
void PageTree::LowerKey(Child& child, uint8_t level, uint64_t key) {
  child.key = key;
  if (level == 0 || child.cold()) return;
  OwnNode(child);
  LowerKey(static_cast<Node*>(child.below)->children()[0], static_cast<uint8_t>(level - 1), key);
}

// The first child of a node has gone, which had `key`. Its range goes to what stands before it, so
// the nodes above begin later; the first page of all has no such neighbour.
void PageTree::PassRange(Place& place, size_t level, uint64_t key) {
  Node* node = place.steps_[level].node;
  Child& first = node->children()[0];
  size_t above = level;
  while (above > 0 && place.steps_[above - 1].index == 0) --above;
  if (above == 0) return LowerKey(first, node->level, key);
  for (size_t i = above - 1; i < level; ++i) At(place, i).key = first.key;
}

void PageTree::Remove(Place place) {
  OwnNodes(place);
  totals_ -= TotalsOf(LeafOf(place), 0);
  ReleaseChild(LeafOf(place), 0);
  for (size_t level = place.levels_; level-- > 0;) {
    const auto [node, index] = place.steps_[level];
    const uint64_t key = node->children()[index].key;
    std::copy(node->children() + index + 1, node->children() + node->count,
              node->children() + index);
    --node->count;
    if (node->count > 0) {
      if (index == 0) PassRange(place, level, key);
      RecountAbove(place, level);
      return MergeThin(place, level);
    }
    FreeShell(node);
  }
  root_ = {};
  HF_CHECK(totals_.pages == 0 && totals_.bytes == 0 && totals_.cold == 0);
}

// Some of the holder's items, but not all.
void PageTree::RemoveBelow(Child& holder, uint64_t first, uint64_t count) {
  HF_CHECK(count > 0 && count < holder.items);
  OwnNode(holder);
  auto* node = static_cast<Node*>(holder.below);
  Child* kept = node->children();
  uint64_t before = 0;  // items of the children that were looked at
  for (Child *child = kept, *end = kept + node->count; child != end; ++child) {
    const uint64_t items = child->items;
    const uint64_t from = std::max(first, before);
    const uint64_t to = std::min(first + count, before + items);
    if (from >= to) {
      *kept++ = *child;
    } else if (to - from < items) {
      HF_CHECK(node->level > 0);  // pages go as a whole
      if (child->cold()) BringIn(*child, node->level);
      RemoveBelow(*child, from - before, to - from);
      *kept++ = *child;
    } else {
      totals_ -= TotalsOf(*child, node->level);
      ReleaseChild(*child, node->level);
    }
    before += items;
  }
  node->count = static_cast<uint16_t>(kept - node->children());
  HF_CHECK(node->count > 0);
  holder.key = node->children()[0].key;
  holder.items -= count;
}

void PageTree::RemoveItems(uint64_t first, uint64_t count) {
  HF_CHECK(first <= items() && count <= items() - first);
  if (count == 0) return;
  const uint64_t lowest = root_.key;
  if (count == items()) {
    ReleaseChild(root_, height());
    root_ = {};
    totals_ = {};
    return;
  }
  RemoveBelow(root_, first, count);
  if (first == 0) LowerKey(root_, height(), lowest);
  // The nodes on both sides of the gap may have few children left.
  for (const uint64_t beside : {first, first - 1}) {
    if (beside >= items()) continue;
    Place place = PathInMemory(beside);
    OwnNodes(place);
    MergeThin(place, place.levels_ - 1);
  }
}

void PageTree::RemoveSome() {
  const Place first = PathInMemory(0);
  const Node& node = *first.last().node;
  RemoveItems(0, node.level == 0 ? ItemsBelow(node) : LeafOf(first).items);
}

bool PageTree::ForgetShared() {
  if (empty()) return true;
  std::atomic<uint32_t>& references = static_cast<Node*>(root_.below)->references;
  uint32_t now = references.load(std::memory_order_relaxed);
  while (now > 1) {
    if (!references.compare_exchange_weak(now, now - 1, std::memory_order_release,
                                          std::memory_order_relaxed))
      continue;
    root_ = {};
    totals_ = {};
    return true;
  }
  return false;
}

// Nodes that have few children left take in those of a neighbour.
void PageTree::MergeThin(Place& place, size_t level) {
  for (; level > 0; --level) {
    Node* parent = place.steps_[level - 1].node;
    const size_t index = place.steps_[level - 1].index;
    const auto children_of = [parent](size_t i) {
      const Child& child = parent->children()[i];  // A cold node counts as full.
      return child.cold() ? kMostChildren : size_t{static_cast<const Node*>(child.below)->count};
    };
    const size_t count = children_of(index);
    if (count > kThinNode) continue;
    if (index + 1 < parent->count && count + children_of(index + 1) <= kMergedNode) {
      AbsorbNext(parent, index);
    } else if (index > 0 && count + children_of(index - 1) <= kMergedNode) {
      AbsorbNext(parent, index - 1);
    }
  }
  for (auto* root = static_cast<Node*>(root_.below);
       root->count == 1 && root->level > 0 && !root->children()[0].cold();
       root = static_cast<Node*>(root_.below)) {
    root_.below = root->children()[0].below;
    FreeShell(root);
    OwnNode(root_);
  }
}

void PageTree::AbsorbNext(Node* parent, size_t index) {
  HF_CHECK(parent->level > 0 && index + 1 < parent->count);
  Child& left = parent->children()[index];
  Child& right = parent->children()[index + 1];
  OwnNode(left);
  OwnNode(right);
  auto* taken = static_cast<Node*>(right.below);
  Widen(left, static_cast<Node*>(left.below)->count + size_t{taken->count});
  auto* node = static_cast<Node*>(left.below);
  std::copy_n(taken->children(), taken->count, node->children() + node->count);
  node->count = static_cast<uint16_t>(node->count + taken->count);
  left.items += right.items;
  FreeShell(taken);
  std::copy(&right + 1, parent->children() + parent->count, &right);
  --parent->count;
}

}  // namespace holdfast::memtable
