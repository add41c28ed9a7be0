// A page that stands for any number of zero bytes (formats.md, "Bloom filters"). Only the trees of
// Bloom filters have such pages, so that a filter takes space only where bits are set.
//
// These are plain functions that any thread may call. None of them can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "holdfast/memory.h"
#include "memtable/run.h"

namespace holdfast::memtable {

inline constexpr size_t kZeroPageBytes = kRunHeaderBytes + sizeof(uint64_t);

inline bool IsZeroPage(std::string_view run) {
  return run.size() == kZeroPageBytes && ShapeOfRun(run) == (kTreeOrder | kZeroPage);
}

// The number of items that a page adds to its tree.
inline uint64_t ItemsOfPage(std::string_view run) {
  if (!IsZeroPage(run)) [[likely]]
    return ItemsOfRun(run);
  uint64_t zeros = 0;
  std::memcpy(&zeros, run.data() + kRunHeaderBytes, sizeof(zeros));
  return zeros;
}

// The caller owns the result.
inline CountedBlock* MakeZeroPage(uint64_t zeros) {
  CountedBlock* page = MakeBlock(kZeroPageBytes);
  page->data()[0] = static_cast<char>(kTreeOrder | kZeroPage);
  PutItemsOfRun(page->data(), 0);
  std::memcpy(page->data() + kRunHeaderBytes, &zeros, sizeof(zeros));
  return page;
}

}  // namespace holdfast::memtable
