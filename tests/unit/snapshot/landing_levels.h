// A constant that says at which level RocksDB puts ingested tables, which depends on its version.
#pragma once

#include <rocksdb/version.h>

#include <cstdint>

namespace holdfast::snapshot {

// RocksDB 7 puts each new table into level 0. RocksDB 9 puts it as low as its keys allow, so this
// many tables with overlapping keys fill the other levels first.
inline constexpr uint64_t kLandingsBelowLevelZero = ROCKSDB_MAJOR >= 9 ? 6 : 0;

}  // namespace holdfast::snapshot
