// Wraps RocksDB's real file system so that a test can make chosen calls fail. It is thread-safe.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::snapshot {

enum class DiskCall { kCreate, kWrite, kClose, kOpen, kRead, kLink, kRemove };

class FaultyDisk final : public rocksdb::FileSystemWrapper {
 public:
  using IOStatus = rocksdb::IOStatus;
  using IOOptions = rocksdb::IOOptions;
  using Context = rocksdb::IODebugContext;
  // What a call is to answer; OK: what the disk does. `at`: of a read.
  using Fault = std::function<IOStatus(DiskCall call, const std::string& path, uint64_t at)>;

  FaultyDisk() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "FaultyDisk"; }

  void Fail(Fault fault) {
    const std::lock_guard lock(mutex_);
    fault_ = std::move(fault);
  }
  void Heal() { Fail({}); }
  // Unlike a fault, `work` runs without the lock, so it may wait for other calls.
  void BeforeNextRead(std::function<void()> work) {
    const std::lock_guard lock(mutex_);
    before_read_ = std::move(work);
  }
  IOStatus Ask(DiskCall call, const std::string& path, uint64_t at = 0) const {
    std::function<void()> work;
    if (call == DiskCall::kRead) {
      const std::lock_guard lock(mutex_);
      work.swap(before_read_);
    }
    if (work) work();
    const std::lock_guard lock(mutex_);
    return fault_ ? fault_(call, path, at) : IOStatus::OK();
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           Context* context) override {
    IOStatus made = Ask(DiskCall::kCreate, path);
    if (made.ok()) made = target()->NewWritableFile(path, options, file, context);
    if (made.ok()) *file = std::make_unique<Writer>(*this, path, std::move(*file));
    return made;
  }
  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               Context* context) override {
    IOStatus opened = Ask(DiskCall::kOpen, path);
    if (opened.ok()) opened = target()->NewRandomAccessFile(path, options, file, context);
    if (opened.ok()) *file = std::make_unique<Reader>(*this, path, std::move(*file));
    return opened;
  }
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    Context* context) override {
    IOStatus linked = Ask(DiskCall::kLink, to);
    return linked.ok() ? target()->LinkFile(from, to, options, context) : linked;
  }
  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      Context* context) override {
    IOStatus removed = Ask(DiskCall::kRemove, path);
    return removed.ok() ? target()->DeleteFile(path, options, context) : removed;
  }

 private:
  class Writer final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    Writer(const FaultyDisk& disk, std::string path, std::unique_ptr<rocksdb::FSWritableFile> file)
        : FSWritableFileOwnerWrapper(std::move(file)), disk_(disk), path_(std::move(path)) {}
    IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                    Context* context) override {
      IOStatus written = disk_.Ask(DiskCall::kWrite, path_);
      return written.ok() ? FSWritableFileOwnerWrapper::Append(data, options, context) : written;
    }
    IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                    const rocksdb::DataVerificationInfo&, Context* context) override {
      return Append(data, options, context);
    }
    IOStatus Close(const IOOptions& options, Context* context) override {
      IOStatus closed = FSWritableFileOwnerWrapper::Close(options, context);
      return closed.ok() ? disk_.Ask(DiskCall::kClose, path_) : closed;
    }

   private:
    const FaultyDisk& disk_;
    const std::string path_;
  };

  class Reader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    Reader(const FaultyDisk& disk, std::string path,
           std::unique_ptr<rocksdb::FSRandomAccessFile> file)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), disk_(disk), path_(std::move(path)) {}
    IOStatus Read(uint64_t at, size_t count, const IOOptions& options, rocksdb::Slice* result,
                  char* scratch, Context* context) const override {
      IOStatus read = disk_.Ask(DiskCall::kRead, path_, at);
      if (!read.ok()) return read;
      return FSRandomAccessFileOwnerWrapper::Read(at, count, options, result, scratch, context);
    }
    IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count, const IOOptions& options,
                       Context* context) override {
      for (size_t i = 0; i < count; ++i) {
        requests[i].status = Read(requests[i].offset, requests[i].len, options, &requests[i].result,
                                  requests[i].scratch, context);
      }
      return IOStatus::OK();
    }

   private:
    const FaultyDisk& disk_;
    const std::string path_;
  };

  mutable std::mutex mutex_;
  Fault fault_;                                // under mutex_
  mutable std::function<void()> before_read_;  // The mutex protects it too.
};

inline rocksdb::IOStatus BadSector(const std::string& path) {
  return rocksdb::IOStatus::IOError(path, "Input/output error");
}
inline rocksdb::IOStatus FullDisk(const std::string& path) {
  return rocksdb::IOStatus::NoSpace(path, "No space left on device");
}

}  // namespace holdfast::snapshot
