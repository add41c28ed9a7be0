#include "memtable/types/bound_wants.h"

#include "memtable/tree/fence_search.h"
#include "memtable/types/bound_order.h"

namespace holdfast::memtable {

bool WantPageOfBound(PageWants& wants, WhichTree which, const PageTree& pages,
                     const SortedBound& bound) {
  const BoundOrder order(bound);
  while (pages.HasColdParts()) {
    const RankedPart next = FenceSearch(pages, order).Next();
    if (!next.child->cold()) break;
    if (!wants.Part(which, next.first)) return false;
  }
  return true;
}

}  // namespace holdfast::memtable
