// Requests the pages that FindBound (sorted_bound.h) touches, without the exception that a miss
// costs in PageWants::Probe. This is a part of plans (page_wants.h), and runs under the lock of the
// key's shard. Nothing here can fail.
#pragma once

#include "memtable/tree/page_tree.h"
#include "memtable/tree/page_wants.h"
#include "memtable/types/sorted_bound.h"

namespace holdfast::memtable {

// `pages` is the tree that `which` names. Returns true if all those pages are in memory.
bool WantPageOfBound(PageWants& wants, WhichTree which, const PageTree& pages,
                     const SortedBound& bound);

}  // namespace holdfast::memtable
