#include "snapshot/sstable/table_checksum.h"

#include <xxhash.h>

namespace holdfast::snapshot {

uint32_t TableBlockChecksum(std::string_view block, char compression) {
  constexpr uint32_t kCompressionFactor = 0x6b9083d9;  // This is part of RocksDB's format.
  return static_cast<uint32_t>(XXH3_64bits(block.data(), block.size())) ^
         (static_cast<uint8_t>(compression) * kCompressionFactor);
}

}  // namespace holdfast::snapshot
