#include "memtable/tree/relocator.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <span>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/memory.h"
#include "memtable/entry_builder.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::memtable {

bool Relocator::Wants(const void* address, size_t bytes) {
  counts_.visited_bytes += bytes;
  const bool wanted = should_move_(address, bytes);
  ++(wanted ? counts_.moved : counts_.kept);
  return wanted;
}

// Tables and trees have counted the usable size, and some allocators do not give the same size
// for the same request. A copy of another size is therefore discarded, here and below.
void* Relocator::MoveBytes(void* block, size_t bytes) {
  const size_t usable = UsableSize(block, bytes);
  if (!Wants(block, usable)) return block;
  void* copy = Allocate(bytes);
  if (UsableSize(copy, bytes) == usable) {
    std::memcpy(copy, block, bytes);
    std::swap(block, copy);
  }
  Free(copy, bytes);
  return block;
}

Entry* Relocator::MoveEntry(Entry* entry) {
  const uint64_t moved_before = counts_.moved;
  entry = EntryBuilder::Relocate(entry, *this);
  ++(counts_.moved != moved_before ? counts_.keys_moved : counts_.keys_kept);
  return entry;
}

CountedBlock* Relocator::MoveBlock(CountedBlock* block) {
  if (block->Shared()) return block;
  HF_CHECK(block->size <= block->capacity);
  return static_cast<CountedBlock*>(MoveBytes(block, sizeof(CountedBlock) + block->capacity));
}

Collection* Relocator::MoveCollection(Collection* object, std::string_view key) {
  if (object->TreeBytes() > kMostTreeBytesAtOnce) {
    large_keys_.emplace_back(key);
  } else {
    for (PageTree* tree : {&object->pages, &object->second}) MoveTree(*tree, 0, UINT32_MAX);
  }
  const size_t usable = UsableSize(object, sizeof(Collection));
  if (!Wants(object, usable)) return object;
  auto copy = std::make_unique<Collection>();
  if (UsableSize(copy.get(), sizeof(Collection)) != usable) return object;
  const std::unique_ptr<Collection> old(object);
  copy->shape = old->shape;
  copy->pages = std::move(old->pages);
  copy->second = std::move(old->second);
  copy->listing = std::move(old->listing);
  return copy.release();
}

uint64_t Relocator::MoveTree(PageTree& tree, uint64_t from, uint64_t bytes) {
  HF_CHECK(bytes > 0);
  if (tree.empty() || from >= tree.items()) return tree.items();
  // Only the address of the root changes, of which the tree keeps no other record.
  auto& root = const_cast<TreeChild&>(tree.root());
  const uint64_t next = MoveChild(root, tree.height(), from, counts_.visited_bytes + bytes);
  HF_CHECK(next > from && next <= tree.items());
  return next;
}

// `from` and the result are ranks among the items below the child.
uint64_t Relocator::MoveChild(TreeChild& child, uint8_t height, uint64_t from,
                              uint64_t until_bytes) {
  if (child.cold()) {
    MoveFence(child, height);
    return child.items;
  }
  if (height == 0) {
    child.below = MoveBlock(static_cast<CountedBlock*>(child.below));
    return child.items;
  }
  auto* node = static_cast<TreeNode*>(child.below);
  // N3: another thread may be reading all that lies below a shared node.
  if (node->Shared()) return child.items;
  HF_CHECK(node->level + 1 == height);
  if (from == 0) {
    child.below = MoveBytes(node, sizeof(TreeNode) + node->capacity * sizeof(TreeChild));
    node = static_cast<TreeNode*>(child.below);
  }
  uint64_t first = 0;
  for (TreeChild& below : std::span(node->children(), node->count)) {
    if (first + below.items > from) {
      const uint64_t done =
          MoveChild(below, node->level, from - std::min(from, first), until_bytes);
      if (counts_.visited_bytes >= until_bytes) return first + done;
    }
    first += below.items;
  }
  return child.items;
}

void Relocator::MoveFence(TreeChild& cold, uint8_t height) {
  const std::string_view fence = FirstRunBelow(cold, height);
  if (fence.empty()) return;
  const uint64_t usable = TotalsOf(cold, height).bytes;
  if (!Wants(fence.data(), usable)) return;
  TreeChild copy = ColdChild(RefOf(cold, height, {}), fence);
  if (TotalsOf(copy, height).bytes == usable) std::swap(cold.below, copy.below);
  ReleaseChild(copy, height);
}

}  // namespace holdfast::memtable
