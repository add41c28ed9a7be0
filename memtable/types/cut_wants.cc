#include "memtable/types/cut_wants.h"

#include "memtable/tree/fence_search.h"
#include "memtable/types/cut_order.h"

namespace holdfast::memtable {

bool WantPageOfCut(PageWants& wants, WhichTree which, const PageTree& pages, const SortedCut& cut) {
  const CutOrder order(cut);
  while (pages.HasColdParts()) {
    const RankedPart next = FenceSearch(pages, order).Next();
    if (!next.child->cold()) break;
    if (!wants.Part(which, next.first)) return false;
  }
  return true;
}

}  // namespace holdfast::memtable
