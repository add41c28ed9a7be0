// Chooses the fences of ordered trees (formats.md, "Nodes").
//
// A fence lets a search decide between cold children with equal keys. It takes memory while its
// child is cold, and is written with every version of its parent, so it is kept as short as the
// neighbours allow. Any prefix is correct, because a search reads a child whose fence does not
// tell (fence_search.h).
//
// These are plain functions for any thread that may read the node. Nothing here can fail.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "memtable/element.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::memtable {

// Returns the fence for one child of a node. It is empty if the tree is not ordered, or if it is a
// sorted set's and the child needs none.
std::string ShortFenceOf(const TreeNode& node, size_t index, TreeKind kind);

// The remaining functions are for fences that have a score or a time, and a name. They are not
// empty.
Element NameInFence(std::string_view fence);
// `run` is a fence or a page. Returns a fence that has the score of its first item.
std::string FenceWithName(std::string_view run, std::string_view name);
// Returns how many leading bytes the names of two fences have in common.
size_t SharedBytesOfFences(std::string_view one, std::string_view other);

}  // namespace holdfast::memtable
