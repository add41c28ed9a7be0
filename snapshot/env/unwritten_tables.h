// Remembers the tables that could not be written or closed. A compaction that leaves no row writes
// an empty table and removes it at once. If RocksDB 7.8 learns that this write has failed, an
// assertion in Debian's build ends the process. So an error of a table's first write, or of closing
// it, is reported later: to the next write, or to the caller that opens the table. RocksDB opens
// each table before it relies on it.
//
// The tier's file system owns it. Any thread may call it. Errors are the disk's. It is private to
// snapshot/.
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
