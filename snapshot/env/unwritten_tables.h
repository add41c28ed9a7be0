// Tables that could not be written, or not closed. A compaction of which no row is left writes an
// empty table and removes it at once. If RocksDB 7.8 is told that this failed it ends the process
// (an assertion in Debian's build). So what the first write of a table meets, or its end, is told
// to the next write, or to who opens the table: RocksDB does so before it relies on it.
//
// Owned by the tier's file system. Any thread. Errors are the disk's. Private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace holdfast::snapshot {

class UnwrittenTables {
 public:
  static bool Own(std::string_view path) { return path.ends_with(".sst"); }

  // A file that was just created.
  std::unique_ptr<rocksdb::FSWritableFile> Written(const std::string& path,
                                                   std::unique_ptr<rocksdb::FSWritableFile> file);
  // What writing it has met.
  rocksdb::IOStatus Met(const std::string& path) const;
  void Forget(const std::string& path);

 private:
  class Writer;
  void Note(const std::string& path, const rocksdb::IOStatus& met);

  mutable std::mutex mutex_;
  std::map<std::string, rocksdb::IOStatus, std::less<>> met_;  // under mutex_, by path
};

}  // namespace holdfast::snapshot
