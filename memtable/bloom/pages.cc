#include "memtable/bloom/pages.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include "holdfast/check.h"
#include "memtable/tree/page_walk.h"
#include "memtable/tree/paged_items.h"
#include "memtable/tree/tree_window.h"
#include "memtable/tree/zero_page.h"

namespace holdfast::memtable::bloom {
namespace {

// A filter up to this size may be joined into one run, so it has no zero pages.
constexpr uint64_t kMostRunItems = UINT16_MAX;
static_assert(Header::kFixedBytes + kMostLayers * Header::kLayerBytes + kPageBytes <=
              kMostRunItems);

// The page has `size` bytes, of which those behind `bytes` are zero.
CountedBlock* MakeFilterPage(size_t size, std::string_view bytes = {}) {
  HF_CHECK(size > 0 && size <= kMostRunItems && bytes.size() <= size);
  CountedBlock* page = MakeBlock(kRunHeaderBytes + size);
  page->data()[0] = static_cast<char>(kTreeOrder);
  PutItemsOfRun(page->data(), size);
  char* const end = std::ranges::copy(bytes, page->data() + kRunHeaderBytes).out;
  std::memset(end, 0, size - bytes.size());
  return page;
}

// Appends the bits of a layer that the header has already. A pack becomes a tree on the way.
void AppendEmptyBits(CollectionEditor& editor, uint64_t bytes, uint64_t filter_bytes) {
  while (bytes > 0) {
    uint64_t added = std::min(bytes, kPageBytes);
    if (Collection* large = editor.object(); large == nullptr) {
      PageTree::Place none;
      const size_t end = editor.view().pack().size();
      std::memset(editor.Splice(none, end, 0, added, static_cast<int>(added)), 0, added);
      editor.Settle(none, end);
    } else if (filter_bytes <= kMostRunItems) {
      large->pages.Append(0, MakeFilterPage(added));
    } else {
      added = bytes;
      large->pages.Append(0, MakeZeroPage(added));
    }
    bytes -= added;
  }
}

// Divides the zero page that has this byte, so that the byte lies in an ordinary page.
void DivideZeroPage(PageTree& pages, uint64_t byte) {
  uint64_t skipped = byte;
  PageTree::Place place = pages.AtRank(skipped);
  const uint64_t items = pages.items();
  const uint64_t zeros = ItemsOfPage(pages.page(place));
  HF_CHECK(IsZeroPage(pages.page(place)) && skipped < zeros);
  const uint64_t before = skipped / kPageBytes * kPageBytes;
  const uint64_t size = std::min(kPageBytes, zeros - before);
  BlockRef::Adopt(pages.Open(place)).Reset();
  pages.Close(place, before > 0 ? MakeZeroPage(before) : MakeFilterPage(size));
  if (before > 0) {
    pages.InsertAfter(place, 0, MakeFilterPage(size));
    place = pages.AtRank(byte);
  }
  if (before + size < zeros) pages.InsertAfter(place, 0, MakeZeroPage(zeros - before - size));
  HF_CHECK(pages.items() == items);
}

// Returns how many of the bytes are zeros that a zero page at `first` has already. They end where
// the bytes or a page would end.
uint64_t ZerosToSkip(const CollectionView& filter, uint64_t first, std::string_view bytes) {
  if (filter.object() == nullptr) return 0;
  const PageTree& pages = filter.object()->pages;
  const std::string_view run = pages.page(pages.AtRank(first));
  if (!IsZeroPage(run)) return 0;
  bytes = bytes.substr(0, std::min(ItemsOfPage(run) - first, kPageBytes - first % kPageBytes));
  return AreZeros(bytes) ? bytes.size() : 0;
}

Status WalkFilter(const CollectionView& filter, const RankRange& range, const VisitPage& visit) {
  if (filter.object() != nullptr) return WalkRange(filter.object()->pages, range, visit);
  visit(filter.pack(), range);
  return {};
}

}  // namespace

bool IsValidRun(std::string_view run) {
  if (run.size() < kRunHeaderBytes || (ShapeOfRun(run) & ~kTreeOrder) != 0) return false;
  const std::string_view bytes = run.substr(kRunHeaderBytes);
  const std::optional<Header> header = Header::Check(bytes);
  return header && header->FilterBytes() == bytes.size() && ItemsOfRun(run) == bytes.size();
}

bool IsValidPage(std::string_view run) {
  if (run.size() <= kRunHeaderBytes) return false;
  if (ShapeOfRun(run) == kTreeOrder) return ItemsOfRun(run) == run.size() - kRunHeaderBytes;
  return IsZeroPage(run) && ItemsOfRun(run) == 0 && ItemsOfPage(run) > 0 &&
         ItemsOfPage(run) < kMostFilterBytes;
}

PageTree PagesOfRun(std::string_view run) {
  std::string_view rest = run.substr(kRunHeaderBytes);
  const Header header(rest);
  PageTree pages;
  const auto append = [&](uint64_t size) {
    const std::string_view bytes = rest.substr(0, size);
    pages.Append(0, MakeFilterPage(bytes.size(), bytes));
    rest.remove_prefix(bytes.size());
  };
  append(header.size());
  for (size_t i = 0; i < header.layers(); ++i) {
    const uint64_t bytes = header.layer(i).bytes;
    for (uint64_t at = 0; at < bytes && !rest.empty(); at += kPageBytes)
      append(std::min(kPageBytes, bytes - at));
  }
  HF_CHECK(rest.empty());
  return pages;
}

const char* FindByte(const CollectionView& filter, uint64_t byte) {
  const Collection* large = filter.object();
  const std::string_view run =
      large != nullptr ? large->pages.page(large->pages.AtRank(byte)) : filter.pack();
  if (IsZeroPage(run)) return nullptr;
  HF_DCHECK(kRunHeaderBytes + byte < run.size());
  return run.data() + kRunHeaderBytes + byte;
}

void Create(CollectionEditor& editor, const Header& header) {
  HF_CHECK(editor.view().size() == 0 && header.layers() > 0);
  const size_t size = header.size();
  if (Collection* large = editor.object()) {
    large->pages.Append(0, MakeFilterPage(size, header.bytes()));
  } else {
    PageTree::Place none;
    header.bytes().copy(editor.Splice(none, kRunHeaderBytes, 0, size, static_cast<int>(size)),
                        size);
  }
  const uint64_t filter_bytes = header.FilterBytes();
  HF_CHECK(filter_bytes <= kMostFilterBytes);
  for (size_t i = 0; i < header.layers(); ++i)
    AppendEmptyBits(editor, header.layer(i).bytes, filter_bytes);
  HF_CHECK(editor.view().size() == filter_bytes);
}

void AppendLayer(CollectionEditor& editor, const Layer& layer) {
  const Header before = HeaderOf(editor.view());
  const size_t size = before.size();
  const uint64_t filter_bytes = editor.view().size() + Header::kLayerBytes + layer.bytes;
  HF_CHECK(IsValidLayer(layer, before.options()) && filter_bytes <= kMostFilterBytes);
  PageTree::Place place;
  if (const Collection* large = editor.object()) place = large->pages.First();
  char* const end = editor.Splice(place, kRunHeaderBytes + size, 0, Header::kLayerBytes,
                                  static_cast<int>(Header::kLayerBytes));
  Header::AppendLayer(end - size, layer);
  AppendEmptyBits(editor, layer.bytes, filter_bytes);
  HF_CHECK(editor.view().size() == filter_bytes);
}

std::span<char> OpenBytes(CollectionEditor& editor, uint64_t first) {
  Collection* large = editor.object();
  if (large == nullptr) {
    PageTree::Place none;
    const uint64_t size = editor.view().size();
    HF_CHECK(first < size);
    return {editor.Overwrite(none, kRunHeaderBytes + first), size - first};
  }
  uint64_t skipped = first;
  PageTree::Place place = large->pages.AtRank(skipped);
  const std::string_view run = large->pages.page(place);
  if (IsZeroPage(run)) [[unlikely]] {
    DivideZeroPage(large->pages, first);
    return OpenBytes(editor, first);
  }
  const size_t at = kRunHeaderBytes + skipped;
  return {large->pages.Overwrite(place) + at, run.size() - at};
}

void WriteBytes(CollectionEditor& editor, uint64_t first, std::string_view bytes) {
  HF_CHECK(first <= editor.view().size() && bytes.size() <= editor.view().size() - first);
  while (!bytes.empty()) {
    SlideWindow(editor.view());
    uint64_t done = ZerosToSkip(editor.view(), first, bytes);
    if (done == 0) {
      const std::span<char> open = OpenBytes(editor, first);
      done = bytes.copy(open.data(), open.size());
    }
    HF_CHECK(done > 0);
    first += done;
    bytes.remove_prefix(done);
  }
}

Result<std::string> ReadHeader(const CollectionView& filter) {
  std::string bytes;
  HF_TRY_STATUS(WalkFilter(filter, {.end = 1}, [&](std::string_view run, const RankRange&) {
    const std::optional<Header> header = Header::Check(run.substr(kRunHeaderBytes));
    if (header && header->FilterBytes() == filter.size()) bytes = header->bytes();
    return false;
  }));
  if (bytes.empty())
    return MakeError(ErrorCode::kCorruption, "the header of a Bloom filter is damaged");
  return bytes;
}

Status ForEachChunk(const CollectionView& filter, uint64_t first, uint64_t size,
                    const std::function<Status(std::string_view chunk)>& take) {
  HF_CHECK(first <= filter.size() && size <= filter.size() - first);
  const RankRange range{.first = first, .end = first + size};
  std::string chunk;
  Status taken;
  HF_TRY_STATUS(WalkFilter(filter, range, [&](std::string_view run, const RankRange& part) {
    for (uint64_t at = part.first; at < part.end && taken;) {
      const size_t bytes = std::min(part.end - at, kChunkBytes - chunk.size());
      if (IsZeroPage(run)) {
        chunk.append(bytes, '\0');
      } else {
        chunk.append(run.substr(kRunHeaderBytes + at, bytes));
      }
      at += bytes;
      size -= bytes;
      if (chunk.size() < kChunkBytes && size > 0) continue;
      taken = take(chunk);
      chunk.clear();
    }
    return taken.has_value();
  }));
  HF_CHECK(!taken || size == 0);
  return taken;
}

}  // namespace holdfast::memtable::bloom
