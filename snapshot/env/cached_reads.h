// The machine's file system with two more kinds of read: one is limited to what the kernel's page
// cache has, and one reads ahead. RocksDB 7.8 has no such options, but it passes a read's timeout
// on to the file system, so two values of the timeout stand for them. A limited read fails at once,
// with the status TimedOut, if it would have to wait for the disk or to open a table. A ReadBatch
// (read_batch.h) uses such reads to learn what it has to request.
//
// It is private to snapshot/. Any thread may use it.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <chrono>
#include <memory>

namespace holdfast::snapshot {

inline constexpr std::chrono::microseconds kTimeoutOfCachedRead{1};
// If such reads follow one another through a file and miss the page cache, the file system reads
// ahead.
inline constexpr std::chrono::microseconds kTimeoutOfScanningRead = std::chrono::hours(24);

std::shared_ptr<rocksdb::FileSystem> DiskWithCachedReads();

// The options for a read that must not wait for the disk.
rocksdb::ReadOptions OnlyCached();

// RocksDB holds a mutex while it opens a table, and a read that needs that table waits for the
// mutex whatever its options say. So a thread that must not wait asks this before it reads. `disk`
// is the result of DiskWithCachedReads or a wrapper of it. For any other file system the answer is
// false.
bool IsOpeningTable(const rocksdb::FileSystem& disk);

}  // namespace holdfast::snapshot
