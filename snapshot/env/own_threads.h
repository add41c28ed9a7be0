// Runs RocksDB's background jobs on threads that belong to the tier. The threads of RocksDB's
// default environment belong to the process. They would remain after the store is closed, would be
// shared with every other user of RocksDB in the program, and would be missing in a forked child
// that opens a store of its own.
//
// The tier's database owns the environment, which outlives the rocksdb::DB. Any thread may use it.
// It is private to snapshot/.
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
