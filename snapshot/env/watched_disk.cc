#include "snapshot/env/watched_disk.h"

#include <rocksdb/file_system.h>

#include <span>
#include <string>
#include <utility>

#include "engine/support/disk_watch.h"
#include "snapshot/env/cached_reads.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class WatchedReader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  WatchedReader(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path,
                DiskWatch& watch)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), watch_(watch) {}

  IOStatus Read(uint64_t offset, size_t bytes, const IOOptions& options, rocksdb::Slice* result,
                char* scratch, IODebugContext* context) const override {
    const DiskWatch::Operation operation(watch_);
    IOStatus status = target()->Read(offset, bytes, options, result, scratch, context);
    if (status.IsIOError()) watch_.NoteFailedRead({path_, offset, bytes});
    return status;
  }
  IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count, const IOOptions& options,
                     IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    IOStatus status = target()->MultiRead(requests, count, options, context);
    for (const rocksdb::FSReadRequest& request : std::span(requests, count)) {
      if (request.status.IsIOError()) watch_.NoteFailedRead({path_, request.offset, request.len});
    }
    return status;
  }
  IOStatus Prefetch(uint64_t offset, size_t bytes, const IOOptions& options,
                    IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    return target()->Prefetch(offset, bytes, options, context);
  }

 private:
  const std::string path_;
  DiskWatch& watch_;
};

// The tier's files are never synced through this interface.
class WatchedWriter final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  WatchedWriter(std::unique_ptr<rocksdb::FSWritableFile> file, DiskWatch& watch)
      : FSWritableFileOwnerWrapper(std::move(file)), watch_(watch) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    return target()->Append(data, options, context);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/,
                  IODebugContext* context) override {
    return Append(data, options, context);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    return target()->Close(options, context);
  }

 private:
  DiskWatch& watch_;
};

class WatchedDisk final : public rocksdb::FileSystemWrapper {
 public:
  WatchedDisk(const std::shared_ptr<rocksdb::FileSystem>& disk, DiskWatch& watch)
      : FileSystemWrapper(disk), watch_(watch) {}
  const char* Name() const override { return "holdfast::WatchedDisk"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    IOStatus opened = target()->NewRandomAccessFile(path, options, file, context);
    if (opened.ok()) *file = std::make_unique<WatchedReader>(std::move(*file), path, watch_);
    return opened;
  }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* context) override {
    const DiskWatch::Operation operation(watch_);
    IOStatus opened = target()->NewWritableFile(path, options, file, context);
    if (opened.ok()) *file = std::make_unique<WatchedWriter>(std::move(*file), watch_);
    return opened;
  }

 private:
  DiskWatch& watch_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithDiskWatch(const std::shared_ptr<rocksdb::FileSystem>& disk,
                                                   DiskWatch& watch) {
  return std::make_shared<WatchedDisk>(disk != nullptr ? disk : DiskWithCachedReads(), watch);
}

}  // namespace holdfast::snapshot
