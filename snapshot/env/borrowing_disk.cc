#include "snapshot/env/borrowing_disk.h"

#include <rocksdb/file_system.h>
#include <unistd.h>

#include <functional>
#include <string>
#include <utility>

#include "aof/format/manifest.h"
#include "aof/write/reserve_file.h"
#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"

namespace holdfast::snapshot {
namespace {

using ReserveShare = aof::ReserveFile::Share;

// RocksDB fills a checkpoint's directory under a temporary name. A table is there only as a link.
ReserveShare ShareOfFile(const std::string& path) {
  const std::string directory = aof::DirectoryOf(path);
  const bool in_checkpoint =
      directory.ends_with(".checkpoint") || directory.ends_with(".checkpoint.tmp");
  return in_checkpoint && !path.ends_with(".sst") ? ReserveShare::kMetadata : ReserveShare::kLent;
}

class BorrowingFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  BorrowingFile(std::unique_ptr<rocksdb::FSWritableFile> file,
                std::shared_ptr<aof::ReserveFile> reserve, ReserveShare share)
      : FSWritableFileOwnerWrapper(std::move(file)), reserve_(std::move(reserve)), share_(share) {
    HF_CHECK(target() != nullptr && reserve_ != nullptr);
  }

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status;
    const auto write = [&] { status = target()->Append(data, options, context); };
    reserve_->WriteWithRoom(data.size(), share_, std::cref(write));
    return status;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* context) override {
    return Append(data, options, context);
  }

 private:
  const std::shared_ptr<aof::ReserveFile> reserve_;
  const ReserveShare share_;
};

class BorrowingDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit BorrowingDisk(std::shared_ptr<aof::ReserveFile> reserve)
      : FileSystemWrapper(DiskWithCachedReads()), reserve_(std::move(reserve)) {}

  const char* Name() const override { return "holdfast::BorrowingDisk"; }

  // A preallocation would take the space of a whole table, and would not show in the file's size.
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    rocksdb::FileOptions plain = options;
    plain.allow_fallocate = false;
    // If another directory has taken the place of the store's, a file of this name can be a link to
    // a table of its checkpoint, which must not be truncated.
    if (path.ends_with(".sst")) static_cast<void>(::unlink(path.c_str()));
    rocksdb::IOStatus made = target()->NewWritableFile(path, plain, file, context);
    if (made.ok())
      *file = std::make_unique<BorrowingFile>(std::move(*file), reserve_, ShareOfFile(path));
    return made;
  }
  // These two make the directory of a checkpoint, which takes blocks on most file systems.
  rocksdb::IOStatus CreateDir(const std::string& path, const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* context) override {
    return RepeatWithRoom([&] { return target()->CreateDir(path, options, context); });
  }
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
    return RepeatWithRoom([&] { return target()->LinkFile(from, to, options, context); });
  }
  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                 uint64_t* bytes, rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->GetFreeSpace(path, options, bytes, context);
    if (status.ok()) *bytes += reserve_->LendableBytes();
    return status;
  }

 private:
  // Few of these calls need a block, and another program could take what each of them released.
  rocksdb::IOStatus RepeatWithRoom(const std::function<rocksdb::IOStatus()>& call) {
    rocksdb::IOStatus status = call();
    if (status.IsNoSpace())
      reserve_->WriteWithRoom(0, ReserveShare::kMetadata, [&] { status = call(); });
    return status;
  }

  const std::shared_ptr<aof::ReserveFile> reserve_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> DiskThatBorrowsFrom(
    std::shared_ptr<aof::ReserveFile> reserve) {
  HF_CHECK(reserve != nullptr);
  return std::make_shared<BorrowingDisk>(std::move(reserve));
}

}  // namespace holdfast::snapshot
