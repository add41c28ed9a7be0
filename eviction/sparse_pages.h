// Asks jemalloc how much memory it wastes on partly used pages, and which allocations keep such
// pages resident. jemalloc serves each small size from slabs of a few pages, and can release a slab
// only when all of it is free. The statistics describe the whole process.
//
// One thread creates and uses an object. Nothing here can fail.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace holdfast::eviction {

struct AllocatorUse {
  uint64_t allocated_bytes = 0;
  uint64_t wasted_bytes = 0;  // This is the free space in pages that are partly used.
};

class SparsePages {
 public:
  // Returns false unless the data comes from a jemalloc that answers these questions.
  static bool Available();

  // It turns off the calling thread's cache of blocks, which would hand out the very blocks that
  // the thread has just freed. Available() must be true.
  SparsePages();

  static AllocatorUse Measure();
  // Returns the free pages to the kernel now.
  static void Purge();

  // `address` lies within an allocation of `bytes` usable bytes. If this returns true, the caller
  // allocates a copy and frees the original.
  bool ShouldMove(const void* address, size_t bytes);
  // The size of the slabs that those moves have emptied.
  uint64_t emptied_bytes() const { return emptied_bytes_; }

 private:
  static constexpr size_t kSizeStep = 8;

  std::array<size_t, 3> query_{};  // This is jemalloc's numeric name of the query.
  // For each size whose slabs are dense, so many allocations pass before jemalloc is asked again.
  // Larger sizes than it has room for get pages of their own.
  std::vector<uint8_t> skips_;
  uint64_t emptied_bytes_ = 0;
};

}  // namespace holdfast::eviction
