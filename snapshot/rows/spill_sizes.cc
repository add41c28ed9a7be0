#include "snapshot/rows/spill_sizes.h"

#include <algorithm>

namespace holdfast::snapshot {
namespace {

// The indexes of two full generations then take 9% of the memory limit.
constexpr uint64_t kLimitBytesPerRow = 512;
constexpr size_t kLeastGenerationRows = 2048;
constexpr size_t kMostGenerationRows = size_t{256} << 10;
constexpr uint64_t kLeastGenerationBytes = uint64_t{64} << 10;
constexpr uint64_t kUsualGenerationBytes = uint64_t{8} << 20;
constexpr uint64_t kMostGenerationBytes = uint64_t{128} << 20;
// A flush needs room for its table before the file of the generation is removed.
constexpr uint64_t kFreeSpacePart = 16;
constexpr size_t kCapacityGrowth = 4;

}  // namespace

size_t SpillSizes::MostRows() const {
  const uint64_t limit = memory_limit_.load();
  if (limit == 0) return kMostGenerationRows;
  return std::clamp<size_t>(limit / kLimitBytesPerRow, kLeastGenerationRows, kMostGenerationRows);
}

// The files stay in the kernel's page cache if they can, so they follow the memory limit too.
uint64_t SpillSizes::MostBytes() const {
  const uint64_t limit = memory_limit_.load();
  uint64_t most = limit == 0 ? kMostGenerationBytes
                             : std::clamp(limit, kUsualGenerationBytes, kMostGenerationBytes);
  if (const uint64_t table = table_bytes_.load(); table != 0) most = std::min(most, 2 * table);
  return std::max(std::min(most, free_bytes_.load() / kFreeSpacePart), kLeastGenerationBytes);
}

double SpillSizes::FillOf(const SpillGeneration& generation) const {
  const double rows = static_cast<double>(generation.rows()) / static_cast<double>(MostRows());
  const double bytes = static_cast<double>(generation.bytes()) / static_cast<double>(MostBytes());
  return std::min(std::max(rows, bytes), 1.0);
}

size_t SpillSizes::NextCapacity() const {
  return std::clamp(wanted_rows_.load(), kLeastGenerationRows, MostRows());
}

// A snapshot may seal a generation of a busy log early, so the capacity shrinks only slowly.
void SpillSizes::NoteSealed(const SpillGeneration& generation) {
  const size_t growth = generation.bytes() >= MostBytes() ? 2 : kCapacityGrowth;
  wanted_rows_.store(std::max(growth * generation.rows(), NextCapacity() / 2));
}

}  // namespace holdfast::snapshot
