// The bytes of a Bloom filter as a collection (formats.md, "Bloom filters"). Its items are single
// bytes, so a rank is an offset. A small filter is a pack. In a tree, the header is the first page,
// and each layer is divided into pages of kPageBytes from its own beginning. One zero page
// (zero_page.h) takes the place of any number of such pages that have never been written.
//
// The collection belongs to the calling thread. Functions that do not return a Status expect the
// pages that they touch to be in memory, and cause a fault otherwise (page_tree.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/bloom/header.h"
#include "memtable/bloom/probes.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable::bloom {

// Digests depend on it: never change.
inline constexpr size_t kChunkBytes = 16 * kPageBytes;

// Whether the run has a whole valid filter, as a pack and a row do.
bool IsValidRun(std::string_view run);
// Whether the run can be a page of a filter's tree.
bool IsValidPage(std::string_view run);
// Divides a run into pages. It has a valid header, but may lack the end of the filter.
PageTree PagesOfRun(std::string_view run);

// The result is void after the next change of the collection.
inline Header HeaderOf(const CollectionView& filter) {
  const Collection* large = filter.object();
  const std::string_view run =
      large != nullptr ? large->pages.page(large->pages.First()) : filter.pack();
  return Header(run.substr(kRunHeaderBytes));
}

// Returns the address of a byte, or null if it lies in a zero page.
const char* FindByte(const CollectionView& filter, uint64_t byte);
inline bool IsBitSet(const CollectionView& filter, const Bit& bit) {
  const char* byte = FindByte(filter, bit.byte);
  return byte != nullptr && bit.IsSetIn(*byte);
}

// Makes an empty collection a filter with this valid header, in which no bit is set.
void Create(CollectionEditor& editor, const Header& header);
// Appends an empty layer. It touches the first page and the last one.
void AppendLayer(CollectionEditor& editor, const Layer& layer);

// Returns the bytes from `first` to the end of their page, in order to change them.
std::span<char> OpenBytes(CollectionEditor& editor, uint64_t first);
// Replaces bytes of the layers. Zeros that are written over a zero page allocate nothing.
void WriteBytes(CollectionEditor& editor, uint64_t first, std::string_view bytes);

// These two read cold pages on this thread, and do not keep them in the tree.
Result<std::string> ReadHeader(const CollectionView& filter);
// Calls `take` with kChunkBytes of the range at a time, and then with its rest, until it fails.
Status ForEachChunk(const CollectionView& filter, uint64_t first, uint64_t size,
                    const std::function<Status(std::string_view chunk)>& take);

inline bool AreZeros(std::string_view bytes) {
  return bytes.empty() || (bytes[0] == 0 && bytes.substr(1) == bytes.substr(0, bytes.size() - 1));
}

}  // namespace holdfast::memtable::bloom
