#include "memtable/types/item_ranges.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/types/list_items.h"

namespace holdfast::memtable {
namespace {

size_t BytesOfElements(const char* first, uint64_t count) {
  const char* end = first;
  for (; count > 0; --count) end += ElementBytes(end);
  return static_cast<size_t>(end - first);
}

// Inserting behind the previous item touches no page that follows it.
ListSpot SpotToInsert(const CollectionView& items, uint64_t rank) {
  if (items.size() == 0) return {.place = {}, .run = items.pack(), .at = kRunHeaderBytes};
  if (rank == 0) return SpotAt(items, 0);
  ListSpot spot = SpotAt(items, rank - 1);
  spot.at += ElementBytes(spot.item());
  return spot;
}

// Erases the items from `first`, which begins a page, to before `end`.
void EraseFromPageStart(CollectionEditor& editor, uint64_t first, uint64_t end) {
  const uint64_t in_last_page = SpotAt(editor.view(), end - 1).index + 1;
  editor.object()->pages.RemoveItems(first, end - first - in_last_page);
  ListSpot spot = SpotAt(editor.view(), first);
  HF_CHECK(spot.index == 0);
  editor.Splice(spot.place, spot.at, BytesOfElements(spot.item(), in_last_page), 0,
                -static_cast<int>(in_last_page));
  editor.Settle(spot.place, spot.at);
}

// Replaces `erased` items of one run by about a page of `codes`, and removes those from `codes`.
// Returns how many items it has inserted.
uint64_t SpliceSomeCodes(CollectionEditor& editor, ListSpot spot, uint64_t erased,
                         std::string_view& codes) {
  size_t bytes = 0;
  int inserted = 0;
  for (; bytes < std::min(codes.size(), kMostPageBytes); ++inserted)
    bytes += ElementBytes(codes.data() + bytes);
  HF_CHECK(bytes <= codes.size());
  char* out = editor.Splice(spot.place, spot.at, BytesOfElements(spot.item(), erased), bytes,
                            inserted - static_cast<int>(erased));
  codes.remove_prefix(codes.copy(out, bytes));
  editor.Settle(spot.place, spot.at);
  return static_cast<uint64_t>(inserted);
}

}  // namespace

void ReplaceItems(CollectionEditor& editor, uint64_t first, uint64_t count,
                  std::string_view codes) {
  const uint64_t size = editor.view().size();
  HF_CHECK(first <= size && count <= size - first && (size > 0 || editor.object() == nullptr));
  if (count > 0) {
    ListSpot spot = SpotAt(editor.view(), first);
    const uint64_t in_run = ItemsOfRun(spot.run) - spot.index;
    if (count > in_run) {
      EraseFromPageStart(editor, first + in_run, first + count);
      spot = SpotAt(editor.view(), first);
    }
    first += SpliceSomeCodes(editor, spot, std::min(count, in_run), codes);
  }
  while (!codes.empty())
    first += SpliceSomeCodes(editor, SpotToInsert(editor.view(), first), 0, codes);
}

bool WantItemsToReplace(PageWants& wants, uint64_t first, uint64_t count) {
  const auto want = [&wants](uint64_t rank) {
    return wants.Ranks(WhichTree::kFirst, rank, rank + 1);
  };
  if (count == 0) return want(first == 0 ? 0 : first - 1);
  const bool has_first = want(first);
  return (count == 1 || want(first + count - 1)) && has_first;
}

}  // namespace holdfast::memtable
