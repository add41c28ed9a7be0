#include "snapshot/env/machine_disk.h"

#include <cstdint>
#include <string>

#include "aof/volume_quirks.h"

namespace holdfast::snapshot {
namespace {

class DiskOfAnySize final : public rocksdb::FileSystemWrapper {
 public:
  DiskOfAnySize() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "HfMachineDisk"; }

  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options,
                                 uint64_t* bytes, rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->GetFreeSpace(path, options, bytes, context);
    if ((status.ok() && *bytes > 0) || !aof::HasUnknownSize(path)) return status;
    *bytes = aof::kUnknownFreeBytes;
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MachineDisk() { return std::make_shared<DiskOfAnySize>(); }

}  // namespace holdfast::snapshot
