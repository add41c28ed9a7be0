// Moves the allocations of entries and collections to new addresses, so that the allocator can
// release the pages that they leave. Contents, flags and allocated sizes stay the same. Blocks and
// nodes that are shared with another owner are not moved.
//
// One thread uses a Relocator, under the lock of the shard whose data it moves. Pointers into that
// data are invalid afterwards. Nothing here can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "memtable/tree/collection.h"

namespace holdfast::memtable {

struct RelocationCounts {
  uint64_t moved = 0;  // These two count allocations.
  uint64_t kept = 0;
  uint64_t keys_moved = 0;  // Some allocation of each of these keys was moved.
  uint64_t keys_kept = 0;
  uint64_t visited_bytes = 0;
};

class Relocator {
 public:
  // `address` lies within an allocation of `bytes` usable bytes.
  using ShouldMove = std::function<bool(const void* address, size_t bytes)>;
  // The trees of a larger collection are left to MoveTree, so that no lock is held for long.
  static constexpr uint64_t kMostTreeBytesAtOnce = uint64_t{16} << 10;

  explicit Relocator(ShouldMove should_move) : should_move_(std::move(should_move)) {}

  // Each of these returns the address that its argument has afterwards.
  Entry* MoveEntry(Entry* entry);
  CountedBlock* MoveBlock(CountedBlock* block);
  Collection* MoveCollection(Collection* object, std::string_view key);
  // `block` came from Allocate(bytes), is trivially copyable, and has no other owner.
  void* MoveBytes(void* block, size_t bytes);

  // Visits about `bytes` of the tree, beginning at the item with the rank `from`. Returns the rank
  // at which to continue, which is the number of items after the last step.
  uint64_t MoveTree(PageTree& tree, uint64_t from, uint64_t bytes);
  // Returns the keys whose trees were left to MoveTree since the last call.
  std::vector<std::string> TakeLargeKeys() { return std::exchange(large_keys_, {}); }

  const RelocationCounts& counts() const { return counts_; }

 private:
  bool Wants(const void* address, size_t bytes);
  uint64_t MoveChild(TreeChild& child, uint8_t height, uint64_t from, uint64_t until_bytes);
  void MoveFence(TreeChild& cold, uint8_t height);

  const ShouldMove should_move_;
  RelocationCounts counts_;
  std::vector<std::string> large_keys_;
};

}  // namespace holdfast::memtable
