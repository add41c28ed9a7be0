#include "memtable/tree/prefetch.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/tree/child_search.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

void LocatePages(const PageTree& tree, std::span<const uint64_t> keys,
                 std::span<const void*> pages) {
  constexpr size_t kFullNodeBytes = sizeof(TreeNode) + kMostTreeChildren * sizeof(TreeChild);
  HF_CHECK(keys.size() == pages.size());
  std::ranges::fill(pages, tree.root().below);
  for (uint8_t height = tree.height(); height > 0; --height) {
    for (size_t i = 0; i < keys.size(); ++i) {
      if (pages[i] == nullptr) continue;
      const auto& node = *static_cast<const TreeNode*>(pages[i]);
      const TreeChild& child = node.children()[ChildForKey(node, keys[i])];
      pages[i] = child.cold() ? nullptr : child.below;
      // The few nodes above the lowest level stay in the processor's cache.
      if (height == 2 && pages[i] != nullptr) PrefetchBytes(pages[i], kFullNodeBytes);
    }
  }
}

}  // namespace holdfast::memtable
