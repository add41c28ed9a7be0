#include "memtable/tree/paged_items.h"

#include <algorithm>
#include <bit>

#include "holdfast/check.h"
#include "memtable/stream/stream_record.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kThinPageBytes = kMostPageBytes / 4;
constexpr size_t kJoinedPageBytes = kMostPageBytes * 5 / 8;
// Where more will come in anywhere, pages are not filled to the brim.
constexpr size_t kFilledPageBytes = kMostPageBytes * 3 / 4;

std::string_view BytesOfItem(const char* item, const ItemKind& kind) {
  return {item, static_cast<size_t>(NextItem(item, kind) - item)};
}

CountedBlock* PageOf(const std::vector<PlacedItem>& items, size_t from, size_t end,
                     const ItemKind& kind) {
  size_t bytes = kRunHeaderBytes;
  for (size_t i = from; i < end; ++i) bytes += BytesOfItem(items[i].item, kind).size();
  CountedBlock* page = MakeBlock(bytes);
  char* out = page->data();
  *out = static_cast<char>(kTreeOrder);
  PutItemsOfRun(out, end - from);
  out += kRunHeaderBytes;
  for (size_t i = from; i < end; ++i) {
    const std::string_view item = BytesOfItem(items[i].item, kind);
    std::memcpy(out, item.data(), item.size());
    out += item.size();
  }
  HF_CHECK(out == page->data() + bytes);
  return page;
}

// Whether both items are in the pending list of one group, or in the index of one consumer.
bool InOnePendingList(const char* one, const char* other) {
  const std::string_view record = RecordOf(one);
  if (!IsPendingEntry(record)) return false;
  const size_t numbers = TagOf(record) == RecordTag::kIndexed ? 2 : 1;
  return RecordOf(other).starts_with(record.substr(0, 1 + numbers * sizeof(uint32_t)));
}

// A list of pending entries grows at its end, although other records follow it. If such a list
// reaches from the middle of the page to the changed item and ends there, the cut goes behind it,
// so that its pages become full. Pages of many short lists are still divided in the middle.
size_t CutOfRecords(const std::vector<PlacedItem>& items, size_t middle, const char* changed) {
  size_t end = middle;
  while (end < items.size() && InOnePendingList(items[middle - 1].item, items[end].item)) ++end;
  return end < items.size() && items[end - 1].item == changed ? end : middle;
}

// How many items stay in a page that is divided; 0: it cannot be.
size_t CutOf(const PageTree& tree, const PageOrder& order, const PageTree::Place& place, size_t at,
             const std::vector<PlacedItem>& items) {
  const std::string_view run = tree.page(place);
  if (!order.kind.hashed) {
    const size_t last = static_cast<size_t>(items.back().item - run.data());
    // Behind what a group has pending there are records of other kinds.
    if (at >= last && (order.kind.records || PageTree::IsLast(place))) return items.size() - 1;
    if (at == kRunHeaderBytes && PageTree::IsFirst(place)) return 1;
  }
  size_t cut = 0;
  for (size_t bytes = 0; bytes < run.size() / 2 && cut + 1 < items.size(); ++cut)
    bytes += BytesOfItem(items[cut].item, order.kind).size();
  cut = std::max<size_t>(cut, 1);
  if (order.kind.records) return CutOfRecords(items, cut, run.data() + at);
  if (!order.kind.hashed) return cut;
  // Names of one hash stay together.
  const auto differs = [&](size_t i) { return items[i].key != items[i - 1].key; };
  size_t up = cut;
  while (up < items.size() && !differs(up)) ++up;
  if (up < items.size()) return up;
  while (cut > 0 && !differs(cut)) --cut;
  return cut;
}

// Of two items the longer one stays where it is: it may be of any length, and what comes and goes
// beside it must not copy it each time.
void PartTwo(PageTree& tree, const PageOrder& order, PageTree::Place place,
             const std::vector<PlacedItem>& items) {
  const std::string_view texts[] = {BytesOfItem(items[0].item, order.kind),
                                    BytesOfItem(items[1].item, order.kind)};
  const size_t shorter = texts[0].size() < texts[1].size() ? 0 : 1;
  const auto at = static_cast<size_t>(items[shorter].item - tree.page(place).data());
  const uint64_t key = order.KeyOf(items[1].item);
  CountedBlock* page = PageOf(items, shorter, shorter + 1, order.kind);
  SplicePage(tree, place, at, texts[shorter].size(), 0, -1);
  InsertBeside(tree, place, shorter == 0 ? Side::kBefore : Side::kBehind, key, page);
}

void DividePage(PageTree& tree, const PageOrder& order, PageTree::Place place, size_t at) {
  std::vector<PlacedItem> items;
  ItemsInOrder(tree.page(place), order, items);
  const size_t cut = CutOf(tree, order, place, at, items);
  if (cut == 0) return;
  HF_CHECK(cut < items.size());
  if (items.size() == 2) return PartTwo(tree, order, place, items);
  const uint64_t before = tree.ItemsBefore(place);
  const uint64_t key = order.KeyOf(items[cut].item);
  CountedBlock* halves[] = {PageOf(items, 0, cut, order.kind),
                            PageOf(items, cut, items.size(), order.kind)};
  const bool still_full[] = {halves[0]->size > kMostPageBytes && cut > 1,
                             halves[1]->size > kMostPageBytes && items.size() - cut > 1};
  BlockRef::Adopt(tree.Open(place)).Reset();
  tree.Close(place, halves[0]);
  tree.InsertAfter(place, key, halves[1]);
  // Where there are long elements.
  for (const size_t half : {0, 1}) {
    uint64_t rank = before + half * cut;
    if (still_full[half]) DividePage(tree, order, tree.AtRank(rank), 0);
  }
}

void JoinNext(PageTree& tree, PageTree::Place place) {
  PageTree::Place next = place;
  const size_t size = tree.page(place).size();
  if (!tree.NextInMemory(next) || size + tree.page(next).size() > kJoinedPageBytes) return;
  const BlockRef taken = BlockRef::Share(tree.Block(next));
  const std::string_view items = taken->view().substr(kRunHeaderBytes);
  char* out = SplicePage(tree, place, size, 0, items.size(), ItemsOfRun(taken->view()));
  std::memcpy(out, items.data(), items.size());
  tree.Remove(next);
}

}  // namespace

uint64_t KeyOfScore(double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  constexpr uint64_t kSign = uint64_t{1} << 63;
  return (bits & kSign) != 0 ? ~bits : bits | kSign;
}

uint64_t PageOrder::KeyOf(const char* item) const {
  if (kind.scored) return KeyOfScore(ReadScore(item));
  if (kind.records) return RecordKey::Of(RecordOf(item)).number();
  if (!kind.hashed) return 0;
  return HashOfElement(seed, ReadElement(item));
}

void ItemsInOrder(std::string_view run, const PageOrder& order, std::vector<PlacedItem>& items) {
  items.clear();
  items.reserve(ItemsOfRun(run));
  for (const char* item : ItemsIn(run, order.kind))
    items.push_back({order.kind.hashed ? order.KeyOf(item) : 0, item});
  if (!order.kind.hashed) return;
  std::ranges::sort(items, [](const PlacedItem& one, const PlacedItem& other) {
    return CompareHashed(one, other) < 0;
  });
}

int CompareHashed(const PlacedItem& one, const PlacedItem& other) {
  if (one.key != other.key) return one.key < other.key ? -1 : 1;
  const std::string_view name(one.item, ElementBytes(one.item));
  return name.compare(std::string_view(other.item, ElementBytes(other.item)));
}

char* SplicePage(PageTree& tree, PageTree::Place& place, size_t at, size_t erased, size_t inserted,
                 int items) {
  HF_CHECK(at >= kRunHeaderBytes);
  const auto count_in = [items](CountedBlock& page) {
    const int count = int{ItemsOfRun(page.view())} + items;
    if (items != 0) PutItemsOfRun(page.data(), static_cast<size_t>(count));
  };
  CountedBlock* page = tree.Reach(place);
  if (char* out = SpliceInPlace(*page, at, erased, inserted)) [[likely]] {
    count_in(*page);
    tree.CountItems(place, items);
    return out;
  }
  page = tree.Open(place);
  char* out = SpliceBlock(page, at, erased, inserted);
  count_in(*page);
  tree.Close(place, page);
  return out;
}

void SettlePage(PageTree& tree, const PageOrder& order, PageTree::Place place, size_t at) {
  const std::string_view run = tree.page(place);
  const uint16_t items = ItemsOfRun(run);
  if (items == 0) return tree.Remove(place);
  if (run.size() > kMostPageBytes && items > 1) return DividePage(tree, order, place, at);
  if (run.size() < kThinPageBytes) JoinNext(tree, place);
}

void InsertBeside(PageTree& tree, PageTree::Place place, Side side, uint64_t key,
                  CountedBlock* page) {
  if (side == Side::kBefore) return tree.InsertBefore(place, key, page);
  tree.InsertAfter(place, key, page);
}

void PageFiller::Add(std::string_view item) {
  const uint64_t key = order_.KeyOf(item.data());
  const size_t most = order_.kind.hashed ? kFilledPageBytes : kMostPageBytes;
  const bool full = items_ > 0 && page_.size() + item.size() > most;
  if (full && !(order_.kind.hashed && key == last_key_)) Finish();
  if (items_ == 0) key_ = tree_.empty() ? 0 : key;
  page_ += item;
  ++items_;
  last_key_ = key;
}

void PageFiller::Finish() {
  if (items_ == 0) return;
  PutItemsOfRun(page_.data(), items_);
  tree_.Append(key_, MakeBlock(page_));
  page_.resize(kRunHeaderBytes);
  items_ = 0;
}

}  // namespace holdfast::memtable
