// A file system for the live tier that reports its reads and writes to a DiskWatch. Any thread may
// use it, and errors of the disk are passed on.
#pragma once

#include <memory>

namespace rocksdb {
class FileSystem;
}

namespace holdfast {
class DiskWatch;
}

namespace holdfast::snapshot {

// A null `disk` stands for the machine's, as in LiveTierOptions. `watch` outlives the result.
std::shared_ptr<rocksdb::FileSystem> WithDiskWatch(const std::shared_ptr<rocksdb::FileSystem>& disk,
                                                   DiskWatch& watch);

}  // namespace holdfast::snapshot
