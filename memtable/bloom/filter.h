// Checks and adds the items of a Bloom filter, and tells a command's plan which pages that touches.
//
// The collection belongs to the calling thread. A function that reaches a cold page causes a fault
// (page_tree.h), unless it belongs to a plan.
#pragma once

#include <cstdint>
#include <string_view>

#include "memtable/bloom/pages.h"
#include "memtable/bloom/probes.h"
#include "memtable/collection.h"
#include "memtable/page_wants.h"

namespace holdfast::memtable::bloom {

// A view of a filter. It is void after the next change of the collection.
class Filter {
 public:
  explicit Filter(const CollectionView& view) : view_(view), header_(HeaderOf(view)) {}

  const Header& header() const { return header_; }
  ItemHash Hash(std::string_view item) const { return HashItem(header_, item); }
  // It looks at the newest layer first, and leaves a layer at the first bit that is not set.
  bool Contains(const ItemHash& hash) const;
  Probes ProbesOfLastLayer(const ItemHash& hash) const {
    const Layer layer = header_.last_layer();
    return {layer, view_.size() - layer.bytes, header_.Has(kPaged), hash};
  }

 private:
  CollectionView view_;
  Header header_;
};

// Sets the bits of an item that the filter does not contain in the last layer, and counts the item.
void Insert(CollectionEditor& editor, const ItemHash& hash);

// ---- plans

// Returns true if the header is in memory, which the other two need.
bool WantHeader(PageWants& wants);
// Wants what Contains touches.
void WantToCheck(PageWants& wants, const CollectionView& filter, std::string_view item);
// Wants what Contains and Insert touch, also if other items are inserted before.
void WantToInsert(PageWants& wants, const CollectionView& filter, std::string_view item);

}  // namespace holdfast::memtable::bloom
