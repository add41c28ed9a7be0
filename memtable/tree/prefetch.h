// Asks the processor for memory that is needed soon. Nothing here changes a tree or reads the cold
// tier, and nothing can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace holdfast::memtable {

class PageTree;

// The memory is not read, so it may have been freed.
inline void PrefetchBytes(const void* begin, size_t bytes) {
  constexpr size_t kLineBytes = 64;
#pragma GCC unroll 4
  for (size_t at = 0; at < bytes; at += kLineBytes)
    __builtin_prefetch(static_cast<const char*>(begin) + at);
}

// Sets `pages[i]` to the address of the page that `keys[i]` belongs to, or to null if that page is
// cold. All paths are followed together, level by level, so that their cache misses overlap. The
// caller must be allowed to read the tree. Afterwards the addresses are only good for prefetching.
void LocatePages(const PageTree& tree, std::span<const uint64_t> keys,
                 std::span<const void*> pages);

}  // namespace holdfast::memtable
