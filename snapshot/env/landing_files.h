// This class protects new files of the cold tier from read errors while RocksDB ingests them.
// RocksDB reads the first and the last row of each file, and version 7.8 does not check whether
// these reads succeeded. If the first row is unreadable, it takes the file for empty and reports
// its keys as absent. If the last row is unreadable, an assertion in Debian's build ends the
// process. So both ends of such a file stay in memory from the time it is written, and a file is
// not ingested if the read of any other part has failed.
//
// The tier's file system owns it. Any thread may call it. Errors are the disk's. It is private to
// snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace holdfast::snapshot {

// Of the files in the tier's directory: "landing-1" and so on.
inline constexpr std::string_view kLandingName = "landing-";

class LandingFiles {
 public:
  static bool Own(std::string_view path);

  // A file that was just created, or opened.
  std::unique_ptr<rocksdb::FSWritableFile> Written(const std::string& path,
                                                   std::unique_ptr<rocksdb::FSWritableFile> file);
  std::unique_ptr<rocksdb::FSRandomAccessFile> Read(
      const std::string& path, std::unique_ptr<rocksdb::FSRandomAccessFile> file);
  // What reading it has met.
  rocksdb::IOStatus Met(const std::string& path) const;
  void Forget(const std::string& path);

  class Ends;

 private:
  std::shared_ptr<Ends> Find(const std::string& path) const;

  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Ends>, std::less<>> files_;  // under mutex_, by path
};

}  // namespace holdfast::snapshot
