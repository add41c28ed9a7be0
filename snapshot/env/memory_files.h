// Keeps RocksDB's metadata files of the live tier in memory: the manifest, which lists the tables,
// the options, and the empty write-ahead log. The tier is rebuilt at each start, so only
// checkpoints need these files on the disk, and they get copies. Moreover, RocksDB 7.8 recovers
// only partly from a failed write to such a file, and may end the process when the disk has free
// space again.
//
// The tier's database owns it together with its Env, and it outlives the rocksdb::DB. Any thread
// may call it. A call fails only if a file does not exist. It is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::snapshot {

class MemoryFiles {
 public:
  // Of the tier in `directory`.
  explicit MemoryFiles(std::string_view directory);

  // Whether a file of that path belongs here, be it there or not.
  bool Own(std::string_view path) const;

  // A path that belongs here. A new file takes the place of one that is there.
  std::unique_ptr<rocksdb::FSWritableFile> Create(std::string_view path);
  rocksdb::IOStatus Open(std::string_view path, std::unique_ptr<rocksdb::FSSequentialFile>* file);
  rocksdb::IOStatus Open(std::string_view path, std::unique_ptr<rocksdb::FSRandomAccessFile>* file);
  rocksdb::IOStatus Size(std::string_view path, uint64_t* bytes);
  rocksdb::IOStatus Delete(std::string_view path);
  rocksdb::IOStatus Rename(std::string_view from, std::string_view to);

  bool IsDirectory(std::string_view path) const;
  std::vector<std::string> Names() const;
  uint64_t MemoryBytes() const;

  class Writer;  // to one of them

  // Files are read while they grow, and after they were deleted.
  class Content {
   public:
    void Append(std::string_view bytes);
    // Up to `count` bytes from `at` on are copied.
    size_t Read(uint64_t at, size_t count, char* to) const;
    uint64_t size() const;
    uint64_t MemoryBytes() const;

   private:
    mutable std::mutex mutex_;
    std::string bytes_;  // under mutex_
  };

 private:
  std::shared_ptr<Content> Find(std::string_view path) const;

  const std::string directory_;  // without a slash at its end
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Content>, std::less<>> files_;  // under mutex_, by name
};

}  // namespace holdfast::snapshot
