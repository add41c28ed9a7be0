// The machine's file system for RocksDB. It differs from RocksDB's own in one way: a volume that
// reports no size counts as roomy (aof/volume_quirks.h), where RocksDB would find it full.
//
// It is private to snapshot/. Any thread may use it.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace holdfast::snapshot {

std::shared_ptr<rocksdb::FileSystem> MachineDisk();

}  // namespace holdfast::snapshot
