#include "snapshot/env/machine_disk.h"

#include <unistd.h>

#include <cstdint>
#include <string>

#include "aof/volume_quirks.h"
#include "engine/support/file_modes.h"

namespace holdfast::snapshot {
namespace {

class MachineFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  MachineFileSystem() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "HfMachineDisk"; }

  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                 uint64_t* bytes, rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->GetFreeSpace(path, options, bytes, context);
    if ((status.ok() && *bytes > 0) || !aof::HasUnknownSize(path)) return status;
    *bytes = aof::kUnknownFreeBytes;
    return rocksdb::IOStatus::OK();
  }

  // RocksDB takes no mode. Nobody can open a file before it is closed, because its directory is.
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    // A preallocation would take the space of a whole table, and would not show in the file's size.
    rocksdb::FileOptions plain = options;
    plain.allow_fallocate = false;
    // If another directory has taken the place of the store's, a file of this name can be a link to
    // a table of its checkpoint, which must not be truncated.
    if (path.ends_with(".sst")) static_cast<void>(::unlink(path.c_str()));
    return CloseIfMade(path, target()->NewWritableFile(path, plain, file, context));
  }
  rocksdb::IOStatus CreateDir(const std::string& path, const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* context) override {
    return CloseIfMade(path, target()->CreateDir(path, options, context));
  }
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* context) override {
    return CloseIfMade(path, target()->CreateDirIfMissing(path, options, context));
  }

 private:
  static rocksdb::IOStatus CloseIfMade(const std::string& path, rocksdb::IOStatus made) {
    if (made.ok()) CloseToOthers(path);
    return made;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MachineDisk() { return std::make_shared<MachineFileSystem>(); }

}  // namespace holdfast::snapshot
