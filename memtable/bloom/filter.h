// Checks and adds the items of a Bloom filter, and tells a command's plan which pages that touches.
//
// The collection belongs to the calling thread. A function that reaches a cold page causes a fault
// (page_tree.h), unless it belongs to a plan.
#pragma once

#include <cstdint>
#include <string_view>

#include "memtable/bloom/located_bits.h"
#include "memtable/bloom/pages.h"
#include "memtable/bloom/probes.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::memtable::bloom {

// A view of a filter. It is void after the next change of the collection.
class Filter {
 public:
  explicit Filter(const CollectionView& view) : view_(view), header_(HeaderOf(view)) {}

  const CollectionView& view() const { return view_; }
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

// Adds one item. The check keeps the places of the item's bits, so between the two calls the filter
// may only be copied or get a new layer.
class Insertion {
 public:
  explicit Insertion(const ItemHash& hash) : hash_(hash) {}

  // Returns false if the filter contains the item.
  bool IsNeeded(const Filter& filter);
  // Sets the item's bits in the last layer, and counts the item.
  void Apply(CollectionEditor& editor);

 private:
  const ItemHash hash_;
  LocatedBits bits_;
};

// ---- plans

// Returns true if the header is in memory, which the other two need.
bool WantHeader(PageWants& wants);
// Wants what Contains touches.
void WantToCheck(PageWants& wants, const CollectionView& filter, std::string_view item);
// Wants what an Insertion touches, also if other items are inserted before.
void WantToInsert(PageWants& wants, const CollectionView& filter, std::string_view item);

}  // namespace holdfast::memtable::bloom
