// The machine's file system for RocksDB. It differs from RocksDB's own in three ways. A volume that
// reports no size counts as roomy (aof/volume_quirks.h), where RocksDB would find it full. What it
// creates is closed to other users (engine/support/file_modes.h). And a new table is a new file,
// without preallocated space.
//
// It is private to snapshot/. Any thread may use it.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace holdfast::snapshot {

std::shared_ptr<rocksdb::FileSystem> MachineDisk();

}  // namespace holdfast::snapshot
