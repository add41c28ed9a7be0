#include "engine/persistence/replay/collection_builder.h"

#include <chrono>
#include <cstring>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "memtable/tree/paged_items.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast {
namespace {

// Appends items to an empty tree, and moves its pages to the tier as it goes.
class ColdTreeFiller {
 public:
  ColdTreeFiller(ColdTier& tier, const CollectionBuild& build, memtable::PageTree& tree,
                 const memtable::PageOrder& order)
      : tier_(tier.live_tier()), build_(build), tree_(tree), order_(order) {
    HF_CHECK(tree.empty());
  }

  // Pages are evicted only after the next page has been appended. The path to that page has then
  // not landed, so it stays in memory for further appends.
  Status Add(std::string_view item) {
    const uint64_t items = tree_.items();
    filler_.Add(item);
    added_bytes_ += item.size();
    if (tree_.items() == items) return {};
    if (std::exchange(has_landed_, false)) Evict();
    return added_bytes_ < build_.landing_bytes ? Status() : Land();
  }

  Status Finish() {
    filler_.Finish();
    if (tree_.empty()) return {};
    HF_TRY_STATUS(Land());
    Evict();
    return {};
  }

 private:
  Status Land() {
    constexpr int kMostWaits = 200;
    constexpr auto kCongestedPause = std::chrono::milliseconds(5);
    HF_TRY_STATUS(build_.proceed());
    for (int waits = 0; waits < kMostWaits && tier_.Congested(); ++waits)
      std::this_thread::sleep_for(kCongestedPause);
    // N5: the copy gives the tree a floor, which holds all its pieces until a row names them.
    const memtable::CollectionImage image{.pages = tree_, .second = {}};
    while (!HF_TRY(tier_.LandPieces(image))) continue;
    HF_CHECK(tree_.IsStored() && tree_.hold()->has_floor());
    tree_.TakeChangedBytes();  // The disk limit must not wait for these pages again.
    added_bytes_ = 0;
    has_landed_ = true;
    return {};
  }

  // The hand spares a used page once, and takes a node only after its children.
  void Evict() {
    constexpr int kLaps = 3;
    memtable::EvictedPages result;
    for (int lap = 0; lap < kLaps; ++lap) {
      for (uint64_t hand = 0; hand < tree_.items();)
        memtable::TreeResidency(tree_).EvictPages(hand, result);
    }
  }

  snapshot::LiveTier& tier_;
  const CollectionBuild& build_;
  memtable::PageTree& tree_;
  const memtable::PageOrder order_;
  memtable::PageFiller filler_{tree_, order_};
  uint64_t added_bytes_ = 0;
  bool has_landed_ = false;
};

void AppendElementCode(std::string& item, const memtable::ElementCode& code) {
  item.resize(item.size() + code.size());
  code.CopyTo(item.data() + item.size() - code.size());
}

// An item of a hashed tree has the name, and then the field's value or the member's score.
void EncodeHashedItem(memtable::ValueType type, const SortedElements::Element& element,
                      std::string_view value, std::string& item) {
  item.clear();
  AppendElementCode(item, memtable::ElementCode(element.name));
  if (type != memtable::ValueType::kHash) {
    item += value;
    return;
  }
  if (element.expiry_ms != memtable::kNoExpiry) {
    item += static_cast<char>(memtable::kExpiring);
    item.resize(item.size() + sizeof(UnixMs));
    std::memcpy(item.data() + item.size() - sizeof(UnixMs), &element.expiry_ms, sizeof(UnixMs));
  }
  AppendElementCode(item, memtable::ElementCode(value));
}

// Also passes each score or time on to `by_number`, with its code as the rest of the record.
Status FillHashedTree(ColdTreeFiller& filler, memtable::ValueType type, SortedElements& elements,
                      ExternalSort& by_number) {
  std::string item;
  std::string number;
  const auto add = [&](const SortedElements::Element& element) -> Status {
    if (!element.value) return {};  // A field that does not exist gets no expiry.
    EncodeHashedItem(type, element, *element.value, item);
    HF_TRY_STATUS(filler.Add(item));
    number = type == memtable::ValueType::kSortedSet ? *element.value : std::string_view();
    if (element.expiry_ms != memtable::kNoExpiry)
      AppendElementCode(number, memtable::ElementCode::OfInteger(element.expiry_ms));
    if (number.empty()) return {};
    const uint64_t key = memtable::KeyOfScore(memtable::ReadScore(number.data()));
    return by_number.Add({key, element.name, number});
  };
  HF_TRY_STATUS(elements.ForEach(add));
  return filler.Finish();
}

Status FillOrderedTree(ColdTreeFiller& filler, ExternalSort& by_number) {
  std::string item;
  HF_TRY_STATUS(by_number.ForEach([&](const ExternalSort::Record& record) {
    item = record.rest;
    AppendElementCode(item, memtable::ElementCode(record.name));
    return filler.Add(item);
  }));
  return filler.Finish();
}

}  // namespace

Result<std::unique_ptr<memtable::Collection>> BuildCollection(ColdTier& tier,
                                                              const CollectionBuild& build,
                                                              SortedElements& elements,
                                                              ExternalSort& by_number) {
  using memtable::PageOrder;
  const bool scored = build.type == memtable::ValueType::kSortedSet;
  auto collection = std::make_unique<memtable::Collection>();
  const std::shared_ptr<memtable::StoredValue> value = tier.NewValue();
  memtable::TreeResidency(collection->pages).Back(value, {build.type, false});
  memtable::TreeResidency(collection->second).Back(value, {build.type, true});
  ColdTreeFiller hashed(
      tier, build, scored ? collection->second : collection->pages,
      scored ? memtable::OrderOfMembers(build.seed) : PageOrder::Of(build.type, build.seed));
  HF_TRY_STATUS(FillHashedTree(hashed, build.type, elements, by_number));
  ColdTreeFiller ordered(tier, build, scored ? collection->pages : collection->second,
                         PageOrder::Of(memtable::ValueType::kSortedSet, build.seed));
  HF_TRY_STATUS(FillOrderedTree(ordered, by_number));
  HF_CHECK(!collection->pages.empty());
  HF_CHECK(!scored || collection->second.items() == collection->pages.items());
  collection->shape = memtable::kTreeOrder | memtable::kLargeEncoding;
  if (collection->second.empty()) {
    collection->second = {};
  } else if (!scored) {
    collection->shape |= memtable::kFieldsExpire;
  }
  return collection;
}

}  // namespace holdfast
