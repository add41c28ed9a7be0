#include "server/cluster/files/reserved_log_files.h"

#include <algorithm>
#include <utility>

#include "aof/format/manifest.h"
#include "server/cluster/files/node_files.h"

namespace holdfast::cluster {
namespace {

// A write also needs the rest of its last block, and blocks for the file system's own records.
constexpr uint64_t kReleasedExtraBytes = uint64_t{64} << 10;

// Another program may take what has been released, so `call` is repeated while space is left.
template <typename Call>
auto RepeatWithReserve(aof::ReserveFile& reserve, uint64_t bytes, const Call& call) {
  while (true) {
    auto result = call();
    const uint64_t held = reserve.bytes();
    if (result || result.error().code != ErrorCode::kNoSpace || held == 0) return result;
    reserve.Release(bytes + kReleasedExtraBytes);
    if (reserve.bytes() >= held) return result;
  }
}

}  // namespace

ReservedLogFiles::ReservedLogFiles(const StoreParts& parts)
    : ForwardingFiles(*parts.file_system), directory_(RaftDirectory(*parts.config)) {}

void ReservedLogFiles::OpenReserve() {
  if (!aof::VolumeOf(aof::JoinPath(directory_, "raft.node"))) return;
  reserve_.Open(aof::JoinPath(directory_, "raft.reserve"));
  Refill();
}

void ReservedLogFiles::Refill() {
  constexpr uint64_t kLeftFreeBytes = uint64_t{1} << 20;
  const uint64_t held = reserve_.bytes();
  if (!reserve_.is_open() || held >= kReserveBytes) return;
  const uint64_t free_bytes = files_.FreeBytes(directory_).value_or(0);
  if (free_bytes > kLeftFreeBytes)
    reserve_.Resize(held + std::min(kReserveBytes - held, free_bytes - kLeftFreeBytes));
}

Result<std::unique_ptr<File>> ReservedLogFiles::Open(const std::string& path, OpenMode mode) {
  auto file = HF_TRY(RepeatWithReserve(reserve_, 0, [&] { return files_.Open(path, mode); }));
  const auto around = [&reserve = reserve_](uint64_t bytes, const auto& write) {
    return RepeatWithReserve(reserve, bytes, write);
  };
  return std::make_unique<aof::FileWithWritePolicy<decltype(around)>>(std::move(file), around);
}

Result<uint64_t> ReservedLogFiles::FreeBytes(const std::string& directory) {
  const uint64_t free_bytes = HF_TRY(files_.FreeBytes(directory));
  return std::max(free_bytes, free_bytes + reserve_.bytes());
}

}  // namespace holdfast::cluster
