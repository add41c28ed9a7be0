#include "snapshot/env/tier_files.h"

#include <fmt/core.h>
#include <rocksdb/file_system.h>
#include <rocksdb/version.h>

#include <cerrno>
#include <cstdarg>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "aof/posix_file_system.h"
#include "holdfast/check.h"
#include "snapshot/env/landing_files.h"
#include "snapshot/env/memory_files.h"
#include "snapshot/env/unwritten_tables.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr size_t kCopyChunkBytes = size_t{1} << 20;  // of a file that is copied

// A quota that is used up is a full disk. To RocksDB it is one of many errors.
IOStatus WithQuota(IOStatus status) {
  if (!status.IsIOError() || status.IsNoSpace()) return status;
  const std::string text = status.ToString();
  return text.contains(std::generic_category().message(EDQUOT)) ? IOStatus::NoSpace(text) : status;
}

class UnsyncedFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    return WithQuota(FSWritableFileOwnerWrapper::Append(data, options, context));
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(data, options, context);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    return WithQuota(FSWritableFileOwnerWrapper::Close(options, context));
  }
  IOStatus Sync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Fsync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
};

class UnsyncedDirectory : public rocksdb::FSDirectoryWrapper {
 public:
  using FSDirectoryWrapper::FSDirectoryWrapper;
  IOStatus Fsync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus FsyncWithDirOptions(const IOOptions&, IODebugContext*,
                               const rocksdb::DirFsyncOptions&) override {
    return IOStatus::OK();
  }
};

class TierFileSystem : public rocksdb::FileSystemWrapper {
 public:
  TierFileSystem(const std::shared_ptr<rocksdb::FileSystem>& disk,
                 std::shared_ptr<MemoryFiles> notes)
      : FileSystemWrapper(disk), notes_(std::move(notes)) {}
  const char* Name() const override { return "holdfast::TierFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* context) override {
    IOStatus made = Create(path, options, file, context);
    if (made.ok() && UnwrittenTables::Own(path)) *file = tables_.Written(path, std::move(*file));
    return made;
  }
  // RocksDB wants it to sync what it takes in, and does without where there is none.
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions&,
                              std::unique_ptr<rocksdb::FSWritableFile>*, IODebugContext*) override {
    return IOStatus::NotSupported(path, "rewriting an existing file is not supported");
  }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 1105
  // The wrapper would pass this on, and the file would be reopened after all.
  IOStatus SyncFile(const std::string& path, const rocksdb::FileOptions& file_options,
                    const rocksdb::IOOptions& options, bool use_fsync,
                    IODebugContext* context) override {
    return rocksdb::FileSystem::SyncFile(path, file_options, options, use_fsync, context);
  }
#endif
  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* context) override {
    if (notes_->Own(path)) return notes_->Open(path, file);
    return Disk().NewSequentialFile(path, options, file, context);
  }
  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* context) override {
    if (notes_->Own(path)) return notes_->Open(path, file);
    IOStatus opened = tables_.Met(path);
    if (opened.ok()) opened = Disk().NewRandomAccessFile(path, options, file, context);
    if (opened.ok() && LandingFiles::Own(path)) *file = landings_.Read(path, std::move(*file));
    return opened;
  }
  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* directory,
                        IODebugContext* context) override {
    IOStatus made = Disk().NewDirectory(path, options, directory, context);
    if (made.ok()) *directory = std::make_unique<UnsyncedDirectory>(std::move(*directory));
    return made;
  }
  IOStatus FileExists(const std::string& path, const IOOptions& options,
                      IODebugContext* context) override {
    if (!notes_->Own(path)) return target()->FileExists(path, options, context);
    uint64_t bytes = 0;
    return notes_->Size(path, &bytes).ok() ? IOStatus::OK() : IOStatus::NotFound(path);
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, uint64_t* bytes,
                       IODebugContext* context) override {
    if (notes_->Own(path)) return notes_->Size(path, bytes);
    return target()->GetFileSize(path, options, bytes, context);
  }
  IOStatus GetChildren(const std::string& path, const IOOptions& options,
                       std::vector<std::string>* names, IODebugContext* context) override {
    IOStatus listed = target()->GetChildren(path, options, names, context);
    if (!listed.ok() || !notes_->IsDirectory(path)) return listed;
    for (std::string& name : notes_->Names()) names->push_back(std::move(name));
    return listed;
  }
  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* context) override {
    if (notes_->Own(path)) return notes_->Delete(path);
    if (LandingFiles::Own(path)) landings_.Forget(path);
    tables_.Forget(path);
    return target()->DeleteFile(path, options, context);
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* context) override {
    HF_CHECK(notes_->Own(from) == notes_->Own(to));
    if (notes_->Own(from)) return notes_->Rename(from, to);
    return target()->RenameFile(from, to, options, context);
  }

  // The data directory is locked already, by a lock that a forked child can let go of. RocksDB's
  // own would tell the child off for as long as it lives.
  IOStatus LockFile(const std::string&, const IOOptions&, rocksdb::FileLock** lock,
                    IODebugContext*) override {
    *lock = std::make_unique<rocksdb::FileLock>().release();
    return IOStatus::OK();
  }
  IOStatus UnlockFile(rocksdb::FileLock* lock, const IOOptions&, IODebugContext*) override {
    const std::unique_ptr<rocksdb::FileLock> unlocked(lock);
    return IOStatus::OK();
  }

  // A link stands for a file that nobody changes any more: a copy is as good. There are no links
  // between two file systems or into memory, some file systems have none, others a few for a file.
  // They say so in different words, so a copy is tried whatever they say.
  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* context) override {
    if (LandingFiles::Own(from)) {
      IOStatus met = landings_.Met(from);
      if (!met.ok()) return met;
    }
    if (!notes_->Own(from) && !notes_->Own(to)) {
      IOStatus linked = WithQuota(target()->LinkFile(from, to, options, context));
      if (linked.ok() || linked.IsNoSpace()) return linked;
      // What is there may be a checkpoint's as well, and is not written over.
      if (!target()->FileExists(to, options, context).IsNotFound()) return linked;
    }
    IOStatus copied = Copy(from, to, context);
    if (!copied.ok()) DeleteFile(to, options, context).PermitUncheckedError();
    return copied;
  }

 private:
  // To open something there.
  rocksdb::FileSystem& Disk() {
    aof::KeepStandardDescriptors();
    return *target();
  }
  IOStatus Create(const std::string& path, const rocksdb::FileOptions& options,
                  std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* context) {
    if (notes_->Own(path)) {
      *file = notes_->Create(path);
      return IOStatus::OK();
    }
    IOStatus made = WithQuota(Disk().NewWritableFile(path, options, file, context));
    if (made.ok()) *file = std::make_unique<UnsyncedFile>(std::move(*file));
    if (made.ok() && LandingFiles::Own(path)) *file = landings_.Written(path, std::move(*file));
    return made;
  }
  IOStatus Copy(const std::string& from, const std::string& to, IODebugContext* context) {
    std::unique_ptr<rocksdb::FSSequentialFile> source;
    std::unique_ptr<rocksdb::FSWritableFile> copy;
    const IOOptions options;
    IOStatus status = NewSequentialFile(from, {}, &source, context);
    if (status.ok()) status = Create(to, {}, &copy, context);
    std::string buffer(kCopyChunkBytes, '\0');
    while (status.ok()) {
      rocksdb::Slice piece;
      status = source->Read(buffer.size(), options, &piece, buffer.data(), context);
      HF_CHECK(piece.size() <= buffer.size());
      if (!status.ok() || piece.empty()) break;
      status = copy->Append(piece, options, context);
    }
    return status.ok() ? copy->Close(options, context) : status;
  }

  const std::shared_ptr<MemoryFiles> notes_;
  LandingFiles landings_;
  UnwrittenTables tables_;
};

class NoLog : public rocksdb::Logger {
 public:
  using Logger::Logger;
  using Logger::Logv;
  void Logv(const char*, va_list) override {}
};

}  // namespace

// A directory is nothing of RocksDB's: a file system that is mounted there has its lost+found.
Status EmptyTierDirectory(rocksdb::FileSystem& disk, const std::string& directory) {
  HF_CHECK(!directory.empty());
  const IOOptions options;
  HF_TRY_STATUS(FromRocks(disk.CreateDirIfMissing(directory, options, nullptr),
                          fmt::format("creating {}", directory)));
  std::vector<std::string> names;
  HF_TRY_STATUS(FromRocks(disk.GetChildren(directory, options, &names, nullptr),
                          fmt::format("listing {}", directory)));
  for (const std::string& name : names) {
    if (name == kScrubOrderFile || name.ends_with(kNameListEnding)) continue;
    const std::string path = fmt::format("{}/{}", directory, name);
    bool is_directory = false;
    if (disk.IsDirectory(path, options, &is_directory, nullptr).ok() && is_directory) continue;
    HF_TRY_STATUS(
        FromRocks(disk.DeleteFile(path, options, nullptr), fmt::format("removing {}", path)));
  }
  return {};
}

Status FillTierDirectory(rocksdb::Env& env, const std::string& directory,
                         const std::string& checkpoint) {
  HF_CHECK(!checkpoint.empty() && directory != checkpoint);
  std::vector<std::string> names;
  HF_TRY_STATUS(
      FromRocks(env.GetChildren(checkpoint, &names), fmt::format("listing {}", checkpoint)));
  for (const std::string& name : names) {
    if (!name.ends_with(".sst") && name != "CURRENT" && !name.starts_with("MANIFEST-") &&
        !name.starts_with("OPTIONS-"))
      continue;
    const std::string from = fmt::format("{}/{}", checkpoint, name);
    const std::string to = fmt::format("{}/{}", directory, name);
    HF_TRY_STATUS(FromRocks(env.LinkFile(from, to), fmt::format("linking {} to {}", from, to)));
  }
  return {};
}

std::shared_ptr<rocksdb::Logger> LogOfNothing() {
  return std::make_shared<NoLog>(rocksdb::InfoLogLevel::FATAL_LEVEL);
}

std::unique_ptr<rocksdb::Env> TierEnv(const std::shared_ptr<rocksdb::FileSystem>& disk,
                                      std::shared_ptr<MemoryFiles> notes) {
  return rocksdb::NewCompositeEnv(std::make_shared<TierFileSystem>(disk, std::move(notes)));
}

}  // namespace holdfast::snapshot
