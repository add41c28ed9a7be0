// The files that land in the live tier, while RocksDB takes them in. It reads the first and the
// last row of each, and 7.8 does not ask whether that worked: a file whose first row could not be
// read would be taken for one without rows, and what lies in it be answered as absent; at the last
// row the process would end (an assertion in Debian's build). So the ends of such a file stay in
// memory from when it is written, and a file of which anything else could not be read is not taken
// in.
//
// Owned by the tier's file system. Any thread. Errors are the disk's. Private to snapshot/.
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
