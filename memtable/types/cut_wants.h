// Wants the pages that FindCut (sorted_cut.h) touches, without the exception that a miss costs in
// PageWants::Probe. This is a part of plans (page_wants.h), and runs under the lock of the key's
// shard. Nothing here can fail.
#pragma once

#include "memtable/tree/page_tree.h"
#include "memtable/tree/page_wants.h"
#include "memtable/types/sorted_cut.h"

namespace holdfast::memtable {

// `pages` is the tree that `which` names. Returns true if all those pages are in memory.
bool WantPageOfCut(PageWants& wants, WhichTree which, const PageTree& pages, const SortedCut& cut);

}  // namespace holdfast::memtable
