#include "snapshot/checkpoint/checkpoint_copy.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <rocksdb/env.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

#include "aof/format/manifest.h"
#include "holdfast/check.h"
#include "snapshot/env/copy_file.h"

namespace holdfast::snapshot {

OpenTableLinks::~OpenTableLinks() {
  for (const int descriptor : descriptors_) ::close(descriptor);
}

// The store that reads the tables opens them again, and needs most of the descriptors for that.
bool OpenTableLinks::Add(const std::string& table, const std::string& link) {
  constexpr rlim_t kPartOfLimit = 4;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 ||
      descriptors_.size() >= limit.rlim_cur / kPartOfLimit)
    return false;
  const int descriptor = ::open(table.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const std::string target = fmt::format("/proc/self/fd/{}", descriptor);
  if (::access(target.c_str(), R_OK) != 0 || ::symlink(target.c_str(), link.c_str()) != 0) {
    ::close(descriptor);
    return false;
  }
  descriptors_.push_back(descriptor);
  return true;
}

// The links come first, because they show how much is left to copy.
Status CopyCheckpointFiles(FileSystem& files, const std::string& from, const std::string& to,
                           OpenTableLinks* links, const aof::CheckpointSource::Progress& progress) {
  HF_CHECK(from != to);
  HF_TRY_STATUS(files.CreateDirectory(to));
  std::vector<std::pair<std::string, uint64_t>> to_copy;
  uint64_t all_bytes = 0;
  for (const std::string& name : HF_TRY(files.List(from))) {
    const std::string file = aof::JoinPath(from, name);
    const std::string link = aof::JoinPath(to, name);
    if (rocksdb::Env::Default()->LinkFile(file, link).ok()) continue;
    if (links != nullptr && name.ends_with(".sst") && links->Add(file, link)) continue;
    const auto opened = HF_TRY(files.Open(file, {}));
    const uint64_t bytes = HF_TRY(opened->Size());
    to_copy.emplace_back(name, bytes);
    all_bytes += bytes;
  }
  uint64_t done_bytes = 0;
  for (const auto& [name, bytes] : to_copy) {
    HF_TRY_STATUS(progress(done_bytes, all_bytes));
    HF_TRY_STATUS(CopyFile(files, aof::JoinPath(from, name), aof::JoinPath(to, name)));
    done_bytes += bytes;
  }
  HF_CHECK(done_bytes == all_bytes);
  return files.SyncDirectory(to);
}

}  // namespace holdfast::snapshot
