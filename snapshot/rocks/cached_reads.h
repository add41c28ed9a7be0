// The machine's file system with one addition: a read can be limited to what the kernel's page
// cache has. RocksDB 7.8 has no such option, but it passes a read's timeout on to the file system,
// and Holdfast sets no other timeout. So a read with a timeout fails at once, with the status
// TimedOut, if it would have to wait for the disk or to open a table. In recent kernels such a miss
// also starts the read of the block.
//
// It is private to snapshot/. Any thread may use it.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <memory>

namespace holdfast::snapshot {

std::shared_ptr<rocksdb::FileSystem> DiskWithCachedReads();

// The options for a read that must not wait for the disk.
rocksdb::ReadOptions OnlyCached();

// While one exists, its thread looks up keys in ascending order. If such reads lie close together
// and miss the page cache, the file system reads ahead.
class AscendingReads {
 public:
  AscendingReads();
  ~AscendingReads();
  AscendingReads(const AscendingReads&) = delete;
  AscendingReads& operator=(const AscendingReads&) = delete;
};

// RocksDB holds a mutex while it opens a table, and a read that needs that table waits for the
// mutex whatever its options say. So a thread that must not wait asks this before it reads. `disk`
// is the result of DiskWithCachedReads or a wrapper of it. For any other file system the answer is
// false.
bool IsOpeningTable(const rocksdb::FileSystem& disk);

}  // namespace holdfast::snapshot
