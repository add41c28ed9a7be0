// Moves the parts of one backed PageTree between memory and the cold tier, without changing its
// items. The rules are N0 to N9 in residency.md.
//
// It is a short-lived view of a tree, and is used by the thread that owns the tree. Places and
// views of pages are invalid afterwards. Only the functions that return a Status read the tier.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_tree.h"
#include "memtable/tree/stored_value.h"

namespace holdfast::memtable {

// A cold child whose parent is in memory.
struct TreeGap {
  PageTree::Place place;
  uint64_t first = 0;  // The rank of its first item.
  PieceRef piece;
};

// What one step of eviction has met.
struct EvictedPages {
  uint64_t freed_bytes = 0;
  uint64_t spared_bytes = 0;  // These had been used recently.
};

class TreeResidency {
 public:
  explicit TreeResidency(PageTree& tree) : tree_(tree) {}

  // Connects a tree that has no pieces yet with the tier.
  void Back(std::shared_ptr<StoredValue> value, TreeKind kind);
  // Makes an empty tree the stored one that the hold's base names. Only the root is read.
  Status Open(std::shared_ptr<const TreeHold> hold);
  // N6: `written`, which was copied from this tree when the next number was as given, has landed.
  void Rebase(const PageTree& written, uint64_t next_number);

  // Returns the first gap that has one of the items from `first` to before `end`.
  std::optional<TreeGap> FirstGap(uint64_t first, uint64_t end) const;
  std::optional<TreeGap> GapAtKey(uint64_t key) const;
  // Moves on to the next cold child of the same node. Returns false if there is none.
  bool NextGapInNode(TreeGap& gap, bool forward) const;
  // The place of the gap stays valid.
  void Fill(TreeGap& gap, const TreePart& part);
  // Reads all cold parts on this thread.
  Status ReadRest();
  // The same, as far as PieceSource::ReadCached gets. Returns true if no cold part is left.
  bool ReadRestIfCached();
  // Reads the page of one key on this thread.
  Status ReadKey(uint64_t key);

  // Evicts what it can from the lowest node at the rank `hand`, and moves the hand behind that
  // node.
  void EvictPages(uint64_t& hand, EvictedPages& result);
  // Evicts all parts that have landed, except the root.
  void EvictAll();
  // Evicts landed pages and lowest nodes that no copy of the tree shares any more. It changes no
  // shared node, so other threads may use those copies meanwhile.
  void EvictUnshared();
  // Frees what faults have read.
  void ForgetFaults() { tree_.faulted_.reset(); }
  // While this is on, the tree throws PageTree::Miss instead of faulting.
  void SetProbed(bool probed) { tree_.probed_ = probed; }

 private:
  std::vector<PieceRef> PiecesFrom(TreeGap gap) const;
  void FillFrom(TreeGap gap, std::span<const TreePart> parts);
  TreeGap GapAt(const PageTree::Place& place) const;
  bool FindGap(PageTree::Place& place, TreeNode* node, uint64_t first, uint64_t end) const;
  void UnsharePath(PageTree::Place& place);
  void EvictPages(PageTree::Place& place, EvictedPages& result);
  void EvictBelow(TreeChild& holder, EvictedPages& result);
  void EvictUnsharedBelow(TreeNode& node, EvictedPages& result);
  void EvictNode(PageTree::Place& place, EvictedPages& result);

  PageTree& tree_;
};

// What a row says about the root of a tree whose parts all have their numbers.
PieceRef RootRefOf(const PageTree& tree);
// The size of the parts that have not landed. Counting stops soon after `most`.
uint64_t UnstoredBytes(const PageTree& tree, uint64_t most);
// The size of the pieces that are not in memory. It looks at all nodes that are.
uint64_t ColdBytes(const PageTree& tree);
// Calls `take` for each page in order, until it fails. Cold parts are read a few at a time on this
// thread, and are not kept.
Status ForEachPage(const PageTree& tree, const std::function<Status(std::string_view run)>& take);
// Reads all cold parts of both trees on this thread.
Status ReadRest(Collection& collection);
bool ReadRestIfCached(Collection& collection);

}  // namespace holdfast::memtable
