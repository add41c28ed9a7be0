#include "memtable/tree/paged_string.h"

#include <algorithm>
#include <cstring>

#include "engine/support/no_memory.h"
#include "holdfast/check.h"
#include "memtable/tree/paged_items.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {

void ForEachStretch(const PageTree& pages, uint64_t first, uint64_t end, const TakeStretch& take) {
  HF_CHECK(first <= end && end <= pages.items());
  if (first == end) return;
  uint64_t skipped = first;
  for (PageTree::Place place = pages.AtRank(skipped);; skipped = 0) {
    const std::string_view bytes =
        BytesOfStringPage(pages.page(place)).substr(skipped, end - first);
    if (!take(first, bytes)) return;
    first += bytes.size();
    if (first == end) return;
    HF_CHECK(NextPage(pages, place));
  }
}

void CopyFromPages(const PageTree& pages, uint64_t first, std::span<char> out) {
  ForEachStretch(pages, first, first + out.size(), [&](uint64_t offset, std::string_view bytes) {
    bytes.copy(out.data() + (offset - first), bytes.size());
    return true;
  });
}

BlockRef JoinPages(const PageTree& pages, uint64_t first, uint64_t length) {
  BlockRef block = BlockRef::Adopt(CountedBlock::Create(length));
  block->size = length;
  CopyFromPages(pages, first, {block->data(), length});
  return block;
}

void WriteToPages(PageTree& pages, uint64_t first, std::string_view bytes) {
  HF_CHECK(first <= pages.items() && bytes.size() <= pages.items() - first);
  while (!bytes.empty()) {
    uint64_t skipped = first;
    PageTree::Place place = pages.AtRank(skipped);
    const size_t room = BytesOfStringPage(pages.page(place)).size() - skipped;
    const size_t copied = bytes.copy(pages.Overwrite(place) + kRunHeaderBytes + skipped, room);
    bytes.remove_prefix(copied);
    first += copied;
  }
}

void GrowPages(PageTree& pages, uint64_t length) {
  HF_CHECK(!pages.empty());
  if (length <= pages.items()) return;
  PageTree::Place last = pages.Last();
  const size_t size = pages.page(last).size();
  HF_CHECK(size <= kRunHeaderBytes + kStringPageBytes);
  const size_t added = std::min(kRunHeaderBytes + kStringPageBytes - size, length - pages.items());
  if (added > 0)
    std::memset(SplicePage(pages, last, size, 0, added, static_cast<int>(added)), 0, added);
  while (pages.items() < length) {
    const size_t bytes = std::min(kStringPageBytes, length - pages.items());
    CountedBlock* page = MakeBlock(kRunHeaderBytes + bytes);
    std::memset(page->data(), 0, page->size);
    page->data()[0] = static_cast<char>(kTreeOrder);
    PutItemsOfRun(page->data(), bytes);
    pages.Append(0, page);
  }
}

Result<BlockRef> ReadWholeString(const PageTree& pages) {
  BlockRef block = BlockRef::Adopt(CountedBlock::TryCreate(pages.items()));
  if (!block) return NoMemoryForValue();
  HF_TRY_STATUS(ForEachPage(pages, [&block](std::string_view run) {
    const std::string_view bytes = BytesOfStringPage(run);
    HF_CHECK(block->size + bytes.size() <= block->capacity);
    block->size += bytes.copy(block->data() + block->size, bytes.size());
    return Status();
  }));
  HF_CHECK(block->size == pages.items());
  return block;
}

}  // namespace holdfast::memtable
