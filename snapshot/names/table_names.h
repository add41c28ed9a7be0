// Reads the keys and rows of an existing table for its name list. RocksDB's own reader would leave
// out the deletions.
//
// It is a plain function for any thread. It reports no damage, which is left to the scrub. It is
// private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <string>

namespace holdfast::snapshot {

class NameListWriter;

// Returns false if the table is missing or damaged, or as soon as `go_on` does.
bool AddNamesOfTable(rocksdb::FileSystem& disk, const std::string& path, NameListWriter& writer,
                     const std::function<bool()>& go_on);

}  // namespace holdfast::snapshot
