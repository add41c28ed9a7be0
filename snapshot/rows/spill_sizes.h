// Decides how large the generations of the spill log are. Larger ones make fewer tables and cheaper
// probes, but their index takes memory and their files take disk space.
//
// The SpillLog owns it. Any thread may call it. Nothing here fails. It is private to snapshot/.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "snapshot/rows/spill_generation.h"

namespace holdfast::snapshot {

class SpillSizes {
 public:
  explicit SpillSizes(uint64_t memory_limit) : memory_limit_(memory_limit) {}

  // For each of these two, 0 means that there is no limit.
  void SetMemoryLimit(uint64_t bytes) { memory_limit_.store(bytes); }
  void SetTableBytes(uint64_t bytes) { table_bytes_.store(bytes); }
  void SetFreeSpace(uint64_t bytes) { free_bytes_.store(bytes); }

  // Returns a number from 0 to 1, where 1 means that the generation is full.
  double FillOf(const SpillGeneration& generation) const;
  // The index of the next generation gets room for so many rows. That follows the load, so a store
  // that writes little pays for a small index.
  size_t NextCapacity() const;
  void NoteSealed(const SpillGeneration& generation);

 private:
  size_t MostRows() const;
  uint64_t MostBytes() const;

  std::atomic<uint64_t> memory_limit_;
  std::atomic<uint64_t> table_bytes_{0};
  std::atomic<uint64_t> free_bytes_{UINT64_MAX};
  std::atomic<size_t> wanted_rows_{0};
};

}  // namespace holdfast::snapshot
