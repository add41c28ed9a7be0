// The nodes of a PageTree, and the parts of a tree that move between memory and the cold tier.
//
// A *part* is a page or a node. The tier stores each part as an immutable *piece* under a number
// that is never used again. A child is *cold* if its parent has only that number. The rules N0 to
// N9 in residency.md say when a part gets its number and when it may become cold.
//
// Nodes and pages are reference-counted, and a shared one never changes except for its PieceMark.
// No function here can fail.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/memory.h"
#include "memtable/value_type.h"

namespace holdfast::memtable {

inline constexpr size_t kMostTreeChildren = 27;
inline constexpr size_t kMostTreeLevels = 12;

struct TreeChild {
  uint64_t key = 0;           // It is at most the key of any item below.
  uint64_t stored_bytes = 0;  // This is set only while the child is cold.
  uint64_t items = 0;
  void* below = nullptr;  // A TreeNode, a page's CountedBlock, or a tagged value if it is cold.

  bool cold() const { return (reinterpret_cast<uintptr_t>(below) & 1) != 0; }
};

struct TreeNode {
  std::atomic<uint32_t> references;
  uint16_t count;
  uint8_t level;  // The children of a node of level 0 are pages.
  uint8_t capacity;
  uint64_t piece;  // See PieceMark.
  // The landing thread sets these two with the number. Others read them once the node has landed.
  uint64_t stored_bytes;
  uint64_t tally;

  TreeChild* children() { return reinterpret_cast<TreeChild*>(this + 1); }
  const TreeChild* children() const { return reinterpret_cast<const TreeChild*>(this + 1); }
  std::span<const TreeChild> all() const { return {children(), count}; }
  bool Shared() const { return references.load(std::memory_order_acquire) != 1; }
};
static_assert(sizeof(TreeNode) == 32 && sizeof(TreeChild) == 32);

// The word in a page or node that says what the tier has of it. Any thread may use it.
class PieceMark {
 public:
  explicit PieceMark(const CountedBlock& page) : word_(const_cast<uint64_t&>(page.piece)) {}
  explicit PieceMark(const TreeNode& node) : word_(const_cast<uint64_t&>(node.piece)) {}
  // The height of a page is 0, and that of a node is its level plus one. The child is not cold.
  static PieceMark Of(const TreeChild& child, uint8_t height) {
    return height == 0 ? PieceMark(*static_cast<const CountedBlock*>(child.below))
                       : PieceMark(*static_cast<const TreeNode*>(child.below));
  }

  static constexpr uint64_t kMostNumber = UINT64_MAX >> 2;
  uint64_t number() const { return word_.load(std::memory_order_relaxed) >> 2; }  // 0 means none.
  bool landed() const { return (word_.load(std::memory_order_acquire) & kLanded) != 0; }
  void SetNumber(uint64_t number) { word_.store(number << 2, std::memory_order_relaxed); }
  void SetLanded() { word_.store(number() << 2 | kLanded, std::memory_order_release); }
  // The part is about to change, so nobody else has it.
  void Clear() { word_.store(0, std::memory_order_relaxed); }

  // A landed part that was used since eviction last passed it stays for another round.
  bool used() const { return (word_.load(std::memory_order_relaxed) & kUsed) != 0; }
  void NoteUse() {
    if ((word_.load(std::memory_order_relaxed) & (kLanded | kUsed)) == kLanded)
      word_.fetch_or(kUsed, std::memory_order_relaxed);
  }
  void ForgetUse() { word_.fetch_and(~kUsed, std::memory_order_relaxed); }

 private:
  static constexpr uint64_t kLanded = 1;
  static constexpr uint64_t kUsed = 2;
  std::atomic_ref<uint64_t> word_;
};

// Says which of a collection's two trees this is, and so what its items are.
struct TreeKind {
  ValueType type = ValueType::kList;
  bool second = false;

  // A search of an ordered tree compares items if keys are equal, so its children have fences.
  bool ordered() const {
    return type == ValueType::kStream ||
           type == (second ? ValueType::kHash : ValueType::kSortedSet);
  }
};

// What a parent knows about a stored child, and a row about a root.
struct PieceRef {
  uint64_t number = 0;  // 0 stands for the root of an empty tree.
  uint64_t key = 0;
  uint64_t items = 0;
  uint64_t bytes = 0;  // The size of this piece and of all pieces below it.
  uint64_t tally = 0;  // The entries of a stream that lie below; 0 in other trees.
  uint8_t height = 0;

  friend bool operator==(const PieceRef&, const PieceRef&) = default;
};

// What a part and everything below it take in memory.
struct TreeTotals {
  uint64_t bytes = 0;
  uint64_t pages = 0;
  uint64_t cold = 0;  // The number of cold children.

  TreeTotals& operator+=(const TreeTotals& other);
  TreeTotals& operator-=(const TreeTotals& other);
};
TreeTotals TotalsOf(const TreeChild& child, uint8_t height);

// The new node has one reference, no children, and room for at least that many.
TreeNode* NewTreeNode(uint8_t level, size_t children);
size_t AllocatedBytesOf(const TreeNode& node);
// Frees a node whose children have moved elsewhere.
void FreeTreeNode(TreeNode* node);
void ShareChild(const TreeChild& child, uint8_t height);
void ReleaseChild(const TreeChild& child, uint8_t height);

// The child is cold, or has its number.
PieceRef RefOf(const TreeChild& child, uint8_t height, TreeKind kind);
// Returns a run that begins with the first item below the child, without reading the tier. If that
// item is cold, the run is its fence, which has only a prefix of it or is empty (short_fence.h).
std::string_view FirstRunBelow(const TreeChild& child, uint8_t height);
// The longest fence that a child of an ordered tree can get: a run with one item, or nothing.
std::string FenceOf(const TreeChild& child, uint8_t height, TreeKind kind);
// The caller owns the result. The fence is empty unless the tree is ordered.
TreeChild ColdChild(const PieceRef& piece, std::string_view fence);

// A part that was read from the tier and belongs to no tree yet. It owns one reference.
class TreePart {
 public:
  TreePart() = default;
  static TreePart OfPage(const PieceRef& piece, std::string_view run);
  // Takes over the children, which are cold.
  static TreePart OfNode(const PieceRef& piece, std::span<const TreeChild> children);
  TreePart(TreePart&& other) noexcept { Swap(other); }
  TreePart& operator=(TreePart&& other) noexcept {
    TreePart(std::move(other)).Swap(*this);
    return *this;
  }
  ~TreePart();

  const TreeChild& child() const { return child_; }
  uint8_t height() const { return height_; }
  const TreeTotals& totals() const { return totals_; }
  const TreeNode& node() const { return *static_cast<const TreeNode*>(child_.below); }
  // Puts a part in the place of a cold child of this node, which nobody shares yet.
  void Attach(size_t index, const TreePart& part);
  // Shares this part with a cold child that has its number, and corrects the totals of the tree.
  void Replace(TreeChild& cold, TreeTotals& totals) const;

 private:
  void Swap(TreePart& other) noexcept;

  TreeChild child_;
  uint8_t height_ = 0;
  TreeTotals totals_;
};

}  // namespace holdfast::memtable
