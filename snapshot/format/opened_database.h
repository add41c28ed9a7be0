// Hides how RocksDB returns the database that it has opened. Version 7.8 fills in a plain pointer,
// and version 11 only a unique_ptr. Any thread may use this, and nothing here fails.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>
#include <utility>

namespace holdfast::snapshot {

// DB::Open and DB::OpenForReadOnly take the address of one, and TakeDatabase then empties it.
#if ROCKSDB_MAJOR >= 11
using OpenedDatabase = std::unique_ptr<rocksdb::DB>;
#else
using OpenedDatabase = rocksdb::DB*;
#endif

inline std::unique_ptr<rocksdb::DB> TakeDatabase(OpenedDatabase& opened) {
  return std::unique_ptr<rocksdb::DB>(std::exchange(opened, nullptr));
}

}  // namespace holdfast::snapshot
