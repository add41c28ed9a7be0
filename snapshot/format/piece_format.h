// The bytes of a node's piece and of the roots in a row (formats.md, "Pieces"). The piece of a
// page is its run.
//
// These are plain functions for any thread. Decoding trusts no byte and fails with kCorruption.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::snapshot {

// The roots of a collection's first and second tree.
using TreeRoots = std::array<memtable::PieceRef, 2>;

std::string EncodeRoots(const TreeRoots& roots);
Result<TreeRoots> DecodeRoots(std::string_view bytes);

struct StoredChild {
  memtable::PieceRef piece;
  std::string fence;
  size_t shared_bytes = 0;  // So much of the fence's name is stored only in the previous fence.
};

// The children of the node are cold, or have their numbers.
std::vector<StoredChild> ChildrenToStore(const memtable::TreeNode& node, memtable::TreeKind kind);
void AppendChild(std::string& node, const StoredChild& child, memtable::TreeKind kind);
// These two also check the piece against what its parent says about it.
Result<std::vector<StoredChild>> DecodeNode(std::string_view bytes, const memtable::PieceRef& piece,
                                            memtable::TreeKind kind);
Status CheckPage(std::string_view run, const memtable::PieceRef& piece, memtable::TreeKind kind);

}  // namespace holdfast::snapshot
