// Finds several scattered bits of a Bloom filter in its tree at once, so that their cache misses
// overlap. One search then serves both to check the bits and to set them.
//
// An object belongs to the thread that has the filter. It points into the tree, so a change of the
// tree invalidates it. A function that reaches a cold page causes a fault (page_tree.h).
#pragma once

#include <array>
#include <cstdint>

#include "memtable/bloom/probes.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable::bloom {

class LocatedBits {
 public:
  static constexpr uint32_t kMostBits = 16;

  // Finds bits of the last layer from `first` on, but at most kMostBits. It reads no cold page.
  void Locate(const PageTree& pages, const Probes& probes, uint32_t first);
  // Whether the bits were found in this tree or in one that has the same nodes and size.
  bool AreIn(const PageTree& pages) const {
    return root_ != nullptr && root_ == pages.root().below && items_ == pages.items();
  }

  // The tree must have no cold parts.
  bool AreAllSet() const;
  // The tree may have been copied since the search. This invalidates the object.
  void SetAll(CollectionEditor& editor);

 private:
  struct BitInPage {
    uint64_t byte;       // It counts from the beginning of the filter.
    uint64_t skipped;    // So many bytes of the page come before the bit.
    CountedBlock* page;  // It is null if the page is cold.
    uint8_t mask;
    std::array<const TreeNode*, kMostTreeLevels> nodes;  // They lead from the root to the page.
  };

  bool SetInPlace(const BitInPage& bit) const;

  const TreeNode* root_ = nullptr;
  uint64_t items_ = 0;
  uint32_t count_ = 0;
  uint8_t height_ = 0;
  std::array<BitInPage, kMostBits> bits_;
};

}  // namespace holdfast::memtable::bloom
