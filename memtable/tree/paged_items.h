// Finds and changes items in a tree's pages, and divides them among pages. A page of a hash or set
// holds the names of one range of hashes in any order. Clients see them ordered by hash and name,
// however the pages are divided. Other types store their items in the order that clients see.
//
// These are plain functions for the thread that owns the tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "memtable/key.h"
#include "memtable/run.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

// What decides where an item belongs.
struct PageOrder {
  ItemKind kind;
  HashSeed seed;

  static PageOrder Of(ValueType type, const HashSeed& seed) { return {KindOf(type), seed}; }
  uint64_t KeyOf(const char* item) const;
};

// A score as a number that sorts like it.
uint64_t KeyOfScore(double score);

// A page that is full is divided in two, but that one item may be of any length.
inline constexpr size_t kMostPageBytes = 2048 - sizeof(CountedBlock);

struct PlacedItem {
  uint64_t key = 0;
  const char* item = nullptr;
};
// The items of a run as they are shown.
void ItemsInOrder(std::string_view run, const PageOrder& order, std::vector<PlacedItem>& items);
// The order of hash and name: below 0, 0 or above as the first stands before, with or behind.
int CompareHashed(const PlacedItem& one, const PlacedItem& other);

// Puts `inserted` bytes, which the caller writes at once, in the place of `erased` ones of a page;
// it has so many items more then. The place stays.
char* SplicePage(PageTree& tree, PageTree::Place& place, size_t at, size_t erased, size_t inserted,
                 int items);
// After a page was written: divides one that is full, removes an empty one, joins thin ones. `at`:
// where it was changed, as what grows at one end will go on there. The place is void.
void SettlePage(PageTree& tree, const PageOrder& order, PageTree::Place place, size_t at);

// Puts a page with items of its own before or behind one that stays whole; `key` is that of the
// second then. `place` is void afterwards.
enum class Side : uint8_t { kBefore, kBehind };
void InsertBeside(PageTree& tree, PageTree::Place place, Side side, uint64_t key,
                  CountedBlock* page);

// Fills a tree with items in their order.
class PageFiller {
 public:
  PageFiller(PageTree& tree, const PageOrder& order) : tree_(tree), order_(order) {}
  void Add(std::string_view item);
  void Finish();

 private:
  PageTree& tree_;
  const PageOrder& order_;
  std::string page_ = EmptyRun(kTreeOrder);
  size_t items_ = 0;
  uint64_t key_ = 0;
  uint64_t last_key_ = 0;
};

}  // namespace holdfast::memtable
