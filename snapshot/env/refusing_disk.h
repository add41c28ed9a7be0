// A file system that lets a listener cancel a compaction, for which RocksDB has no interface. A
// compaction creates its files on the thread on which it begins, and fails if it cannot.
//
// The tier's database owns it. Any thread may use it. It is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace holdfast::snapshot {

class RefusingDisk final : public rocksdb::FileSystemWrapper {
 public:
  // It returns an error if the calling thread must not create a file.
  using Check = std::function<rocksdb::IOStatus()>;

  RefusingDisk(const std::shared_ptr<rocksdb::FileSystem>& disk, Check check)
      : FileSystemWrapper(disk), check_(std::move(check)) {}
  const char* Name() const override { return "holdfast::RefusingDisk"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    if (rocksdb::IOStatus checked = check_(); !checked.ok()) return checked;
    return target()->NewWritableFile(path, options, file, context);
  }

 private:
  const Check check_;
};

}  // namespace holdfast::snapshot
