// A counted B+-tree that keeps the pages of a large collection in order. A page is a run (run.h) of
// about 2 KiB in a CountedBlock. For each child, a node holds the number of items below it and the
// lowest key that belongs there. The key is a hash, a score, or absent if only positions count.
//
// A copy shares the whole tree and takes constant time. A change first copies the shared nodes and
// pages on its path, so other copies stay unchanged. Writes to the cold tier, snapshot images,
// replies and COPY rely on that.
//
// A tree that is backed by the cold tier may have cold children (tree_node.h); its root is always
// in memory. A command's plan brings in the pages that it needs beforehand (page_wants.h). Should a
// function here reach a cold child all the same, it reads the piece on the calling thread. That is
// a *fault*: the result is right, but the caller waits for the disk with its locks held.
// A tree that has a window (tree_window.h) reads through it instead, and that read may throw.
//
// A tree belongs to one thread at a time, which for a collection is the holder of its shard's lock.
// Trees that share nodes may belong to different threads.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/memory.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::memtable {

class TreeHold;
class TreeWindow;

class PageTree {
 public:
  using Child = TreeChild;
  using Node = TreeNode;

  // Where a page stands. Void after a change of the tree, but for what says otherwise.
  class Place {
   public:
    explicit operator bool() const { return levels_ > 0; }

   private:
    friend class PageTree;
    friend class TreeResidency;
    friend class TreeWindow;
    struct Step {
      Node* node;
      size_t index;
    };
    const Step& last() const { return steps_[levels_ - 1]; }
    void Push(Node* node, size_t index) {
      HF_DCHECK(index < node->count && levels_ < kMostTreeLevels);
      steps_[levels_++] = {node, index};
    }
    std::array<Step, kMostTreeLevels> steps_;  // from the root down
    size_t levels_ = 0;
  };

  PageTree() = default;
  PageTree(const PageTree& other);  // shares
  PageTree(PageTree&& other) noexcept { Swap(other); }
  PageTree& operator=(PageTree other) noexcept {
    Swap(other);
    return *this;
  }
  ~PageTree();

  bool empty() const { return root_.below == nullptr; }
  uint64_t items() const { return root_.items; }
  uint64_t pages() const { return totals_.pages; }  // Those that are in memory.
  bool HasColdParts() const { return totals_.cold != 0; }
  // True only if nothing was changed since one was copied from the other. A part that has come in
  // or left counts as a change too.
  bool SameAs(const PageTree& other) const { return root_.below == other.root_.below; }
  // Of nodes and pages, as the allocator handed them out, be they shared or not.
  uint64_t allocated_bytes() const { return totals_.bytes; }
  // Null unless the tree is backed by the tier.
  const std::shared_ptr<const TreeHold>& hold() const { return hold_; }
  // Null unless a command works on this tree in a window. A copy has none.
  TreeWindow* window() const { return window_; }
  // Whether the tier has the tree as it is now.
  bool IsStored() const { return empty() || PieceMark(RootNode()).landed(); }
  // Returns the size of the pages that the tier has to write because of the changes since the last
  // call. A page counts when it is added, and at its first change after it was written or captured.
  uint64_t TakeChangedBytes() { return std::exchange(changed_bytes_, 0); }
  const Child& root() const { return root_; }
  uint8_t height() const { return static_cast<uint8_t>(empty() ? 0 : RootNode().level + 1); }

  Place First() const {
    return Descend([](const Node&) { return size_t{0}; });
  }
  Place Last() const {
    return Descend([](const Node& node) { return size_t{node.count} - 1; });
  }
  // for (auto place = tree.First(); place; tree.Next(place))
  bool Next(Place& place) const;  // false: it was the last, and is void
  bool Previous(Place& place) const;
  // The same, but they also return false instead of reaching a cold child.
  bool NextInMemory(Place& place) const;
  bool PreviousInMemory(Place& place) const;
  static bool IsFirst(const Place& place);
  static bool IsLast(const Place& place);
  // The last page to which `belongs(child, level)` says yes, else the first. Who is no page yet
  // asks FirstPage for the lowest item.
  template <typename Belongs>
  Place Find(const Belongs& belongs) const {
    return Search([&](const Node& node) { return Bisect(node, belongs); });
  }
  // The same where `belongs` agrees with `key` on every child that has a different key.
  template <typename Belongs>
  Place Find(uint64_t key, const Belongs& belongs) const {
    return Search([&](const Node& node) {
      const size_t index = IndexOfKey(node, key);
      return node.children()[index].key != key ? index : Bisect(node, belongs);
    });
  }
  Place FindKey(uint64_t key) const {
    return Search([key](const Node& node) { return IndexOfKey(node, key); });
  }
  // The page of the item that `rank` others stand before; `rank` becomes its place in the page.
  Place AtRank(uint64_t& rank) const;
  uint64_t ItemsBefore(const Place& place) const;

  std::string_view page(const Place& place) const { return Block(place)->view(); }
  CountedBlock* Block(const Place& place) const {  // to be shared
    if (HasColdParts()) [[unlikely]]
      return UsePage(place);
    return static_cast<CountedBlock*>(LeafOf(place).below);
  }
  uint64_t key(const Place& place) const { return LeafOf(place).key; }
  // Of an ordered tree that has pages: a run that begins with the first item of all, or with the
  // first below a child of a node of that level. See FirstRunBelow.
  std::string_view FirstPage() const { return FirstRunBelow(root_, height()); }
  static std::string_view FirstPage(const Child& child, uint8_t level) {
    return FirstRunBelow(child, level);
  }

  // ---- changes; a place is void afterwards unless it is said to stay
  // Takes a page out to be changed, and puts it, or what has taken its place, back. The place
  // stays; nothing else is done to the tree in between.
  CountedBlock* Open(Place& place);
  void Close(Place& place, CountedBlock* page);
  // Instead, where the page stays the same block: it is changed where it lies, if no other tree has
  // it, and has so many items more then.
  CountedBlock* Reach(Place& place) {
    Own(place);
    return Block(place);
  }
  void CountItems(Place& place, int64_t added);
  // A page of which bytes are to be written over, no more. The place stays.
  char* Overwrite(Place& place);
  // Takes over one reference of the page. Into an empty tree with any place.
  void InsertAfter(Place place, uint64_t key, CountedBlock* page);
  // The new page takes the place and its key, and the page that was there follows it with `key`.
  void InsertBefore(Place place, uint64_t key, CountedBlock* page);
  void Append(uint64_t key, CountedBlock* page) { InsertAfter(Last(), key, page); }
  // What belonged to the page belongs to the one before it from then on; to the next, if it was the
  // first.
  void Remove(Place place);

  // Takes out pages that hold the items from that rank on, so many, and nothing else: whole nodes
  // where they hold no others. Cold children that lie within the range are not read.
  void RemoveItems(uint64_t first, uint64_t count);
  // The first pages, some dozen of them: for who has all day.
  void RemoveSome();
  // Lets go of all at once, unless it would have to be freed: false, and it is as it was.
  bool ForgetShared();

  // While a plan probes the tree, this is thrown in the place of a fault (page_wants.h).
  struct Miss {
    const PageTree* tree;
    uint64_t rank;  // The first item below the cold child.
  };

 private:
  friend class TreeResidency;
  friend class TreeWindow;
  static constexpr size_t kMostChildren = kMostTreeChildren;
  static constexpr size_t kThinNode = kMostChildren / 4;
  static constexpr size_t kMergedNode = kMostChildren * 3 / 4;
  static constexpr size_t kNodeBytes = sizeof(Node) + kMostChildren * sizeof(Child);
  static constexpr size_t kFetchedPageBytes = 512;

  const Node& RootNode() const { return *static_cast<const Node*>(root_.below); }
  // The node or page at which a place, or the beginning of one, ends.
  void* Below(const Place& place) const {
    const Child& child = LeafOf(place);
    if (child.cold()) [[unlikely]]
      return Fault(place);
    return child.below;
  }
  template <typename Choose>
  Place Descend(const Choose& choose) const {
    Place place;
    if (empty()) return place;
    for (auto* node = static_cast<Node*>(root_.below);; node = static_cast<Node*>(Below(place))) {
      place.Push(node, choose(*node));
      if (node->level == 0) return place;
    }
  }
  // The same where each node is looked at in several places, and then the page.
  template <typename Choose>
  Place Search(const Choose& choose) const {
    const Place place = Descend([&](const Node& node) {
      Fetch(&node, kNodeBytes);
      return choose(node);
    });
    if (place) Fetch(LeafOf(place).below, kFetchedPageBytes);
    return place;
  }
  // Brings lines of memory at once which would be waited for one after the other.
  static void Fetch(const void* from, size_t bytes) {
    constexpr size_t kLine = 64;
    for (size_t at = 0; at < bytes; at += kLine)
      __builtin_prefetch(static_cast<const char*>(from) + at);
  }
  template <typename Belongs>
  static size_t Bisect(const Node& node, const Belongs& belongs) {
    size_t low = 0;
    for (size_t high = node.count; high - low > 1;) {
      const size_t middle = low + (high - low) / 2;
      (belongs(node.children()[middle], node.level) ? low : high) = middle;
    }
    return low;
  }
  static size_t IndexOfKey(const Node& node, uint64_t key);
  static const Child& LeafOf(const Place& place) {
    const auto& [node, index] = place.last();
    return node->children()[index];
  }
  static Child& At(Place& place, size_t level) {
    return place.steps_[level].node->children()[place.steps_[level].index];
  }
  // What holds the node of that step.
  Child& Above(Place& place, size_t level) { return level == 0 ? root_ : At(place, level - 1); }

  // Ends at a page, or else at the cold child that has the item.
  Place PathInMemory(uint64_t rank) const;
  template <bool kForward>
  bool Move(Place& place, bool only_in_memory) const;
  CountedBlock* UsePage(const Place& place) const;
  void* Fault(const Place& place) const;
  const TreePart& Faulted(const Child& cold, uint8_t height) const;
  void BringIn(Child& cold, uint8_t height);

  Node* NewNode(uint8_t level, size_t children);
  void FreeShell(Node* node);
  void Own(Place& place);
  CountedBlock* OwnPath(Place& place);
  void Attach(Place& place, uint64_t key, CountedBlock* page);
  void OwnNodes(Place& place);
  void OwnNode(Child& child);
  void Unshare(Child& child);
  void CountChange(const CountedBlock& page);
  void Widen(Child& child, size_t children);
  void Insert(Child& holder, size_t at, const Child& added);
  Node* Split(Node* node, size_t from);
  void RecountAbove(Place& place, size_t level);
  void LowerKey(Child& child, uint8_t level, uint64_t key);
  void PassRange(Place& place, size_t level, uint64_t key);
  void RemoveBelow(Child& holder, uint64_t first, uint64_t count);
  void MergeThin(Place& place, size_t level);
  void AbsorbNext(Node* parent, size_t index);
  void Swap(PageTree& other) noexcept {
    std::swap(root_, other.root_);
    std::swap(totals_, other.totals_);
    std::swap(hold_, other.hold_);
    std::swap(faulted_, other.faulted_);
    std::swap(changed_bytes_, other.changed_bytes_);
  }

  Child root_;  // its `below` is a node, or null
  TreeTotals totals_;
  mutable std::shared_ptr<const TreeHold> hold_;  // Copying a tree may give it a floor (N5).
  // What faults have read, by number. Readers must not change nodes, which others may share.
  mutable std::unique_ptr<std::map<uint64_t, TreePart>> faulted_;
  TreeWindow* window_ = nullptr;
  bool probed_ = false;
  uint32_t changed_bytes_ = 0;  // It saturates.
};

}  // namespace holdfast::memtable
