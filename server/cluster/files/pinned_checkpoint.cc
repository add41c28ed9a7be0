#include "server/cluster/files/pinned_checkpoint.h"

#include <fmt/core.h>

#include <filesystem>
#include <string_view>
#include <system_error>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "server/cluster/files/node_files.h"

namespace holdfast::cluster {
namespace {

constexpr std::string_view kOutgoingPrefix = "outgoing-";
constexpr size_t kMostOpenFiles = 24;

}  // namespace

Status PinnedCheckpoint::RemoveLeftovers(FileSystem& files, const config::Config& config) {
  const std::string parent = RaftDirectory(config);
  if (!HF_TRY(files.Exists(parent))) return {};
  for (const std::string& name : HF_TRY(files.List(parent))) {
    if (name.starts_with(kOutgoingPrefix))
      HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, aof::JoinPath(parent, name)));
  }
  return {};
}

PinnedCheckpoint::PinnedCheckpoint(FileSystem& files, const config::Config& config, uint64_t index,
                                   size_t file_count)
    : files_(files),
      directory_(
          aof::JoinPath(RaftDirectory(config), fmt::format("{}{}", kOutgoingPrefix, index))) {
  has_directory_ = file_count > kMostOpenFiles &&
                   aof::RemoveCheckpointDirectory(files_, directory_) &&
                   files_.CreateDirectory(directory_);
}

// What cannot be removed now is removed at the next start.
PinnedCheckpoint::~PinnedCheckpoint() {
  if (has_directory_) static_cast<void>(aof::RemoveCheckpointDirectory(files_, directory_));
}

Status PinnedCheckpoint::Add(const std::string& name, const std::string& path) {
  if (has_directory_) {
    std::error_code failed;
    std::filesystem::create_hard_link(path, aof::JoinPath(directory_, name), failed);
    if (!failed) return {};
  }
  open_files_.emplace(name, HF_TRY(files_.Open(path, {})));
  return {};
}

Result<size_t> PinnedCheckpoint::ReadAt(const std::string& name, uint64_t offset,
                                        std::span<char> buffer) {
  if (const auto open = open_files_.find(name); open != open_files_.end())
    return open->second->ReadAt(offset, buffer);
  const auto file = HF_TRY(files_.Open(aof::JoinPath(directory_, name), {}));
  return file->ReadAt(offset, buffer);
}

}  // namespace holdfast::cluster
