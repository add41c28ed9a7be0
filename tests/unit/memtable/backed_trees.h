// Handles a large collection as the keyspace does (engine/keyspace/paging.h), for tests of the
// layers below the keyspace.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/tree/collection.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {

// Returns a collection in the form of a tree whose only item consists of these elements.
inline std::unique_ptr<Collection> TreeOfOneItem(const PageOrder& order,
                                                 const std::vector<ElementCode>& elements) {
  std::string run = EmptyRun(kLargeEncoding);
  PutItemsOfRun(run.data(), 1);
  for (const ElementCode& element : elements) {
    run.resize(run.size() + element.size());
    element.CopyTo(run.data() + run.size() - element.size());
  }
  return Collection::Of(run, order);
}

// Connects the trees with the value, unless they are connected already.
inline void BackTrees(Collection& collection, ValueType type,
                      const std::shared_ptr<StoredValue>& value) {
  if (collection.pages.hold() == nullptr)
    TreeResidency(collection.pages).Back(value, {type, false});
  if (collection.second.hold() == nullptr && !collection.second.empty())
    TreeResidency(collection.second).Back(value, {type, true});
}

inline CollectionImage ImageOfTrees(const Collection& collection) {
  return {.shape = collection.shape,
          .pages = collection.pages,
          .second = collection.second,
          .next_number = collection.pages.hold()->source().NextNumber()};
}

inline void RebaseTrees(Collection& collection, const CollectionImage& landed) {
  TreeResidency(collection.pages).Rebase(landed.pages, landed.next_number);
  TreeResidency(collection.second).Rebase(landed.second, landed.next_number);
}

// Moves the eviction hand once over both trees.
inline EvictedPages EvictLap(Collection& collection) {
  EvictedPages result;
  for (PageTree* tree : {&collection.pages, &collection.second}) {
    TreeResidency residency(*tree);
    residency.ForgetFaults();
    for (uint64_t hand = 0; hand < tree->items();) residency.EvictPages(hand, result);
  }
  return result;
}

// Evicts all parts that have landed, except for the roots.
inline void EvictLandedParts(Collection& collection) {
  while (true) {
    const EvictedPages lap = EvictLap(collection);
    if (lap.freed_bytes + lap.spared_bytes == 0) return;
  }
}

}  // namespace holdfast::memtable
