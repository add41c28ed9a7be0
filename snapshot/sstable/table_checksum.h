// The checksum of a block in RocksDB's table format. It is a plain function for any thread, and is
// private to snapshot/.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::snapshot {

// `compression` is the byte that follows the block in the file.
uint32_t TableBlockChecksum(std::string_view block, char compression);

}  // namespace holdfast::snapshot
