#include "memtable/tree/tree_node.h"

#include <algorithm>
#include <cstring>
#include <new>
#include <utility>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "memtable/stream/stream_record.h"
#include "memtable/tree/zero_page.h"

namespace holdfast::memtable {
namespace {

// With so many children a node fills what the allocator hands out.
constexpr size_t kCapacities[] = {3, 7, 15, kMostTreeChildren};

// A cold child that has a fence points to a stub: a block with the tally and the fence, which
// carries the number. Any other cold child has the number itself in the place of the pointer.
constexpr uintptr_t kStubTag = 1;
constexpr uintptr_t kNumberTag = 3;
constexpr size_t kTallyBytes = sizeof(uint64_t);

size_t NodeBytes(size_t capacity) { return sizeof(TreeNode) + capacity * sizeof(TreeChild); }

void* Tagged(uintptr_t bits) {
  return reinterpret_cast<void*>(bits);  // NOLINT(performance-no-int-to-ptr)
}

// Returns null if the cold child has none.
CountedBlock* StubOf(const TreeChild& cold) {
  const auto bits = reinterpret_cast<uintptr_t>(cold.below);
  return (bits & kNumberTag) == kStubTag ? static_cast<CountedBlock*>(Tagged(bits - kStubTag))
                                         : nullptr;
}

// Returns the page or the stub, or null if the child is a node or a bare number.
CountedBlock* BlockOfChild(const TreeChild& child, uint8_t height) {
  if (child.cold()) return StubOf(child);
  return height == 0 ? static_cast<CountedBlock*>(child.below) : nullptr;
}

}  // namespace

TreeTotals& TreeTotals::operator+=(const TreeTotals& other) {
  bytes += other.bytes;
  pages += other.pages;
  cold += other.cold;
  return *this;
}

TreeTotals& TreeTotals::operator-=(const TreeTotals& other) {
  HF_CHECK(bytes >= other.bytes && pages >= other.pages && cold >= other.cold);
  bytes -= other.bytes;
  pages -= other.pages;
  cold -= other.cold;
  return *this;
}

TreeTotals TotalsOf(const TreeChild& child, uint8_t height) {
  const CountedBlock* block = BlockOfChild(child, height);
  if (child.cold()) return {.bytes = block != nullptr ? block->AllocatedBytes() : 0, .cold = 1};
  if (block != nullptr) return {.bytes = block->AllocatedBytes(), .pages = 1};
  const auto& node = *static_cast<const TreeNode*>(child.below);
  TreeTotals totals{.bytes = AllocatedBytesOf(node)};
  for (const TreeChild& below : node.all()) totals += TotalsOf(below, node.level);
  return totals;
}

TreeNode* NewTreeNode(uint8_t level, size_t children) {
  HF_CHECK(children <= kMostTreeChildren && level < kMostTreeLevels);
  const size_t capacity = *std::ranges::lower_bound(kCapacities, children);
  auto* node = new (Allocate(NodeBytes(capacity))) TreeNode{};
  node->references.store(1, std::memory_order_relaxed);
  node->level = level;
  node->capacity = static_cast<uint8_t>(capacity);
  return node;
}

size_t AllocatedBytesOf(const TreeNode& node) {
  return UsableSize(&node, NodeBytes(node.capacity));
}

void FreeTreeNode(TreeNode* node) { Free(node, NodeBytes(node->capacity)); }

void ShareChild(const TreeChild& child, uint8_t height) {
  if (CountedBlock* block = BlockOfChild(child, height)) {
    block->references.fetch_add(1, std::memory_order_relaxed);
  } else if (!child.cold()) {
    static_cast<TreeNode*>(child.below)->references.fetch_add(1, std::memory_order_relaxed);
  }
}

void ReleaseChild(const TreeChild& child, uint8_t height) {
  if (child.cold() || height == 0) return BlockRef::Adopt(BlockOfChild(child, height)).Reset();
  auto* node = static_cast<TreeNode*>(child.below);
  const uint32_t before = node->references.fetch_sub(1, std::memory_order_acq_rel);
  HF_CHECK(before > 0);
  if (before > 1) return;
  for (const TreeChild& below : node->all()) ReleaseChild(below, node->level);
  FreeTreeNode(node);
}

PieceRef RefOf(const TreeChild& child, uint8_t height, TreeKind kind) {
  PieceRef piece{.key = child.key, .items = child.items, .height = height};
  const CountedBlock* block = BlockOfChild(child, height);
  if (child.cold()) {
    piece.bytes = child.stored_bytes;
    piece.number = block != nullptr ? PieceMark(*block).number()
                                    : reinterpret_cast<uintptr_t>(child.below) >> 2;
    if (block != nullptr) std::memcpy(&piece.tally, block->view().data(), kTallyBytes);
  } else if (block != nullptr) {
    piece.bytes = block->size;
    piece.number = PieceMark(*block).number();
    if (kind.type == ValueType::kStream) piece.tally = EntriesInRun(block->view());
  } else {
    const auto& node = *static_cast<const TreeNode*>(child.below);
    piece.bytes = node.stored_bytes;
    piece.number = PieceMark(node).number();
    piece.tally = node.tally;
  }
  HF_CHECK(piece.number != 0);
  return piece;
}

std::string_view FirstRunBelow(const TreeChild& child, uint8_t height) {
  const TreeChild* first = &child;
  for (; height > 0 && !first->cold(); --height)
    first = static_cast<const TreeNode*>(first->below)->children();
  if (!first->cold()) [[likely]]
    return static_cast<const CountedBlock*>(first->below)->view();
  const CountedBlock* stub = StubOf(*first);
  return stub != nullptr ? stub->view().substr(kTallyBytes) : std::string_view();
}

std::string FenceOf(const TreeChild& child, uint8_t height, TreeKind kind) {
  HF_CHECK(kind.ordered());
  const std::string_view run = FirstRunBelow(child, height);
  if (run.empty()) return {};
  const char* item = run.data() + kRunHeaderBytes;
  std::string fence = EmptyRun(kTreeOrder);
  PutItemsOfRun(fence.data(), 1);
  if (kind.type != ValueType::kStream)
    return fence.append(item, NextItem(item, KindOf(ValueType::kSortedSet)));
  const std::string_view record = FenceOfRecord(RecordOf(item));
  fence.resize(kRunHeaderBytes + StringHeadBytes(record.size()));
  PutStringHead(fence.data() + kRunHeaderBytes, record.size());
  return fence.append(record);
}

TreeChild ColdChild(const PieceRef& piece, std::string_view fence) {
  HF_CHECK(piece.number != 0 && piece.number <= PieceMark::kMostNumber && piece.items > 0);
  TreeChild child{.key = piece.key,
                  .stored_bytes = piece.bytes,
                  .items = piece.items,
                  .below = Tagged(piece.number << 2 | kNumberTag)};
  if (fence.empty()) return child;
  CountedBlock* stub = CountedBlock::Create(kTallyBytes + fence.size());
  stub->size = stub->capacity;
  std::memcpy(stub->data(), &piece.tally, kTallyBytes);
  fence.copy(stub->data() + kTallyBytes, fence.size());
  PieceMark(*stub).SetNumber(piece.number);
  child.below = Tagged(reinterpret_cast<uintptr_t>(stub) | kStubTag);
  return child;
}

TreePart TreePart::OfPage(const PieceRef& piece, std::string_view run) {
  HF_CHECK(piece.height == 0 && piece.items == ItemsOfPage(run));
  TreePart part;
  CountedBlock* page = MakeBlock(run);
  PieceMark(*page).SetNumber(piece.number);
  PieceMark(*page).SetLanded();
  part.child_ = {.key = piece.key, .items = piece.items, .below = page};
  part.totals_ = TotalsOf(part.child_, 0);
  return part;
}

TreePart TreePart::OfNode(const PieceRef& piece, std::span<const TreeChild> children) {
  HF_CHECK(piece.height > 0 && !children.empty());
  TreePart part;
  TreeNode* node = NewTreeNode(static_cast<uint8_t>(piece.height - 1), children.size());
  std::ranges::copy(children, node->children());
  node->count = static_cast<uint16_t>(children.size());
  node->stored_bytes = piece.bytes;
  node->tally = piece.tally;
  PieceMark(*node).SetNumber(piece.number);
  PieceMark(*node).SetLanded();
  part.child_ = {.key = piece.key, .items = piece.items, .below = node};
  part.height_ = piece.height;
  part.totals_ = TotalsOf(part.child_, piece.height);
  return part;
}

TreePart::~TreePart() {
  if (child_.below != nullptr) ReleaseChild(child_, height_);
}

void TreePart::Attach(size_t index, const TreePart& part) {
  auto* node = static_cast<TreeNode*>(child_.below);
  HF_CHECK(height_ == part.height_ + 1 && index < node->count && !node->Shared());
  part.Replace(node->children()[index], totals_);
}

// N9: the number alone decides whether this is the right part.
void TreePart::Replace(TreeChild& cold, TreeTotals& totals) const {
  HF_CHECK(cold.cold() && cold.items == child_.items);
  HF_CHECK(RefOf(cold, height_, {}).number == PieceMark::Of(child_, height_).number());
  totals -= TotalsOf(cold, height_);
  totals += totals_;
  ReleaseChild(cold, height_);
  ShareChild(child_, height_);
  cold.below = child_.below;
}

void TreePart::Swap(TreePart& other) noexcept {
  std::swap(child_, other.child_);
  std::swap(height_, other.height_);
  std::swap(totals_, other.totals_);
}

}  // namespace holdfast::memtable
