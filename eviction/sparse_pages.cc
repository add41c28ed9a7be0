#include "eviction/sparse_pages.h"

#include <algorithm>
#include <string>

#include "holdfast/check.h"
#include "holdfast/memory.h"

// These exist only if the program is linked with jemalloc.
extern "C" {
[[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_size, void* new_value,
                          size_t new_size);
// NOLINTNEXTLINE(readability-identifier-naming): jemalloc's name
[[gnu::weak]] int mallctlnametomib(const char* name, size_t* mib, size_t* length);
// NOLINTNEXTLINE(readability-identifier-naming): jemalloc's name
[[gnu::weak]] int mallctlbymib(const size_t* mib, size_t length, void* old_value, size_t* old_size,
                               void* new_value, size_t new_size);
}

namespace holdfast::eviction {
namespace {

constexpr char kSlabQuery[] = "experimental.utilization.query";

// The answer to that query. A bin consists of all slabs for one size.
struct SlabUse {
  const char* current_slab = nullptr;  // The bin's next allocation comes from this slab.
  size_t free_blocks = 0;
  size_t blocks = 0;
  size_t bytes = 0;
  size_t bin_free_blocks = 0;
  size_t bin_blocks = 0;
};

template <typename Number>
Number JemallocNumber(const char* name) {
  Number value = 0;
  size_t size = sizeof(value);
  return mallctl(name, &value, &size, nullptr, 0) == 0 ? value : 0;
}

// It depends on the page size that jemalloc was built with: 14 KiB for 4 KiB, and 224 KiB for 64
// KiB.
size_t LargestSlabBlock() {
  const auto bins = JemallocNumber<unsigned>("arenas.nbins");
  HF_CHECK(bins > 0);
  return JemallocNumber<size_t>(("arenas.bin." + std::to_string(bins - 1) + ".size").c_str());
}

}  // namespace

// A program may contain jemalloc although another allocator, such as a sanitizer's, serves it.
bool SparsePages::Available() {
  if (mallctl == nullptr || mallctlnametomib == nullptr || mallctlbymib == nullptr) return false;
  const auto before = JemallocNumber<uint64_t>("thread.allocated");
  void* block = Allocate(kSizeStep);
  SlabUse use;
  size_t size = sizeof(use);
  const bool answers =
      JemallocNumber<uint64_t>("thread.allocated") != before &&
      mallctl(kSlabQuery, &use, &size, static_cast<void*>(&block), sizeof(block)) == 0;
  Free(block, kSizeStep);
  return answers && use.bin_blocks > 0;
}

SparsePages::SparsePages() : skips_(LargestSlabBlock() / kSizeStep + 1) {
  size_t length = query_.size();
  const int failed = mallctlnametomib(kSlabQuery, query_.data(), &length);
  HF_CHECK(failed == 0 && length == query_.size());
  bool enabled = false;
  mallctl("thread.tcache.enabled", nullptr, nullptr, &enabled, sizeof(enabled));
}

AllocatorUse SparsePages::Measure() {
  uint64_t epoch = 1;  // Writing it refreshes the statistics.
  mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch));
  const auto allocated = JemallocNumber<size_t>("stats.allocated");
  const auto active = JemallocNumber<size_t>("stats.active");
  return {.allocated_bytes = allocated, .wasted_bytes = active - std::min(active, allocated)};
}

// The number 4096 stands for all arenas.
void SparsePages::Purge() { mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0); }

// jemalloc fills one slab of a bin before it takes the next. So if all allocations leave the
// emptier slabs, each of those slabs ends up either empty or full.
bool SparsePages::ShouldMove(const void* address, size_t bytes) {
  constexpr size_t kFreePartOfDenseBin = 64;
  constexpr size_t kFreePartOfSparseSlab = 4;
  if (bytes / kSizeStep >= skips_.size()) return false;
  uint8_t& skips = skips_[bytes / kSizeStep];
  if (skips > 0) {
    --skips;
    return false;
  }
  SlabUse use;
  size_t size = sizeof(use);
  if (mallctlbymib(query_.data(), query_.size(), &use, &size, static_cast<void*>(&address),
                   sizeof(address)) != 0)
    return false;
  if (use.bin_free_blocks < std::max(use.blocks, use.bin_blocks / kFreePartOfDenseBin)) {
    skips = UINT8_MAX;
    return false;
  }
  const uintptr_t offset =
      reinterpret_cast<uintptr_t>(address) - reinterpret_cast<uintptr_t>(use.current_slab);
  if (use.free_blocks == 0 || offset < use.bytes) return false;
  const bool sparse = use.free_blocks * kFreePartOfSparseSlab >= use.blocks ||
                      use.free_blocks * use.bin_blocks >= use.bin_free_blocks * use.blocks;
  if (sparse && use.free_blocks + 1 == use.blocks) emptied_bytes_ += use.bytes;
  return sparse;
}

}  // namespace holdfast::eviction
