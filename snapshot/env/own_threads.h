// RocksDB's background jobs on threads of the tier's own. Those of its default environment are the
// process's: they would stay when the store is closed, be shared with whatever else in the program
// uses RocksDB, and be missing in a forked child that opens a store of its own.
//
// Owned by the tier's Database, outlives its rocksdb::DB. Any thread. Private to snapshot/.
#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <memory>

namespace holdfast::snapshot {

// The CPU time of each job is added to `cpu_ns`, unless that is null. It must outlive the result.
std::unique_ptr<rocksdb::Env> WithOwnThreads(std::unique_ptr<rocksdb::Env> env,
                                             std::atomic<int64_t>* cpu_ns = nullptr);

}  // namespace holdfast::snapshot
