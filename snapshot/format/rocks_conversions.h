// Converts between RocksDB's types and Holdfast's: slices, statuses and the names in messages.
//
// These are plain functions for any thread. They are private to snapshot/.
#pragma once

#include <rocksdb/slice.h>
#include <rocksdb/status.h>

#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::snapshot {

inline rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// An error is kCorruption, kNoSpace or kIoError, and its message begins with `doing`.
Status FromRocks(const rocksdb::Status& status, std::string_view doing);
// Returns the names of the tables that an error message mentions, such as "000123.sst".
std::vector<std::string> TablesNamedIn(std::string_view message);

}  // namespace holdfast::snapshot
