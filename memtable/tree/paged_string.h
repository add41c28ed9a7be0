// A long string that is held as a tree of pages, so that a part of it can be read or changed while
// the rest is in the cold tier. A string takes this form only when such a command finds it cold.
//
// A page is a run whose items are single bytes, so a rank in the tree is an offset in the string.
// The tree belongs to the calling thread. Functions that do not return a Result expect the pages
// that they touch to be in memory, and cause a fault otherwise (page_tree.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "holdfast/memory.h"
#include "holdfast/result.h"
#include "memtable/run.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

// Stored on disk: never change. With its headers, a full page fits an allocation of 4 KiB.
inline constexpr size_t kStringPageBytes = 4000;

inline std::string_view BytesOfStringPage(std::string_view run) {
  return run.substr(kRunHeaderBytes);
}

// Calls `take` for the bytes from `first` to before `end`, page by page, until it returns false.
using TakeStretch = std::function<bool(uint64_t offset, std::string_view bytes)>;
void ForEachStretch(const PageTree& pages, uint64_t first, uint64_t end, const TakeStretch& take);

// The range lies within the string in these three.
void CopyFromPages(const PageTree& pages, uint64_t first, std::span<char> out);
BlockRef JoinPages(const PageTree& pages, uint64_t first, uint64_t length);
void WriteToPages(PageTree& pages, uint64_t first, std::string_view bytes);

// Appends zeros until the string has at least that length. It touches the last page.
void GrowPages(PageTree& pages, uint64_t length);

// Returns the whole string. Cold pages are read on this thread, and are not kept in the tree.
Result<BlockRef> ReadWholeString(const PageTree& pages);

}  // namespace holdfast::memtable
