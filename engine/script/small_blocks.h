// Caches freed memory blocks of a few small sizes, up to a limit, so that frequent allocations need
// no call of the allocator. One thread uses it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace holdfast::script {

class SmallBlocks {
 public:
  SmallBlocks() = default;
  ~SmallBlocks();
  SmallBlocks(const SmallBlocks&) = delete;
  SmallBlocks& operator=(const SmallBlocks&) = delete;

  static constexpr size_t kMostBytes = 256;
  static constexpr bool Takes(size_t bytes) { return bytes > 0 && bytes <= kMostBytes; }
  // Whether a block of the one size has room for the other as well, and no more than it needs.
  static constexpr bool AreAlike(size_t bytes, size_t other) {
    return KindOf(bytes) == KindOf(other);
  }

  void* Take(size_t bytes);  // null: there is no memory
  void GiveBack(void* block, size_t bytes);

 private:
  static constexpr size_t kStepBytes = 16;
  static constexpr uint32_t kMostKept = 256;  // of a size
  static constexpr size_t KindOf(size_t bytes) { return (bytes - 1) / kStepBytes; }

  struct Free {
    Free* next;
  };
  struct Kind {
    Free* first = nullptr;
    uint32_t count = 0;
  };
  std::array<Kind, kMostBytes / kStepBytes> kinds_;
};

}  // namespace holdfast::script
