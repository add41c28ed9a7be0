// Finds the child of a tree's node that a key belongs to. The caller must be allowed to read the
// node. It cannot fail.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "memtable/tree/tree_node.h"

namespace holdfast::memtable {

// Returns the index of the last child whose key is at most `key`, or 0 if there is none.
//
// The search has no branches, because the processor would mispredict them. It first compares every
// fifth key and then the four keys in between. The loads of each step do not depend on each other.
inline size_t ChildForKey(const TreeNode& node, uint64_t key) {
  constexpr size_t kStride = 5;
  const size_t last = node.count - size_t{1};
  const auto reaches = [&](size_t index) -> size_t {
    return node.children()[std::min(index, last)].key <= key ? 1 : 0;
  };
  size_t strides = 0;
#pragma GCC unroll 8
  for (size_t index = kStride; index < kMostTreeChildren; index += kStride)
    strides += reaches(index);
  const size_t first = strides * kStride;
  size_t steps = 0;
#pragma GCC unroll 8
  for (size_t step = 1; step < kStride; ++step) steps += reaches(first + step);
  return std::min(first + steps, last);
}

}  // namespace holdfast::memtable
