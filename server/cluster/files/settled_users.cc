#include "server/cluster/files/settled_users.h"

#include <string>
#include <utility>

#include "engine/support/whole_file.h"
#include "server/cluster/files/node_files.h"

namespace holdfast::cluster {
namespace {

std::string SettledUsersPath(const config::Config& config) {
  return RaftDirectory(config) + "/raft.users";
}

}  // namespace

std::optional<SettingsRecord> ReadSettledUsers(FileSystem& files, const config::Config& config) {
  Result<SettingsRecord> users = ParseSettings(
      ReadWholeFile(files, SettledUsersPath(config), kMostMetadataBytes).value_or(""));
  if (!users || !users->is_whole) return std::nullopt;
  return *std::move(users);
}

Status WriteSettledUsers(FileSystem& files, const config::Config& config,
                         const SettingsRecord& users) {
  const std::string path = SettledUsersPath(config);
  return ReplaceFile(
      files, {.directory = RaftDirectory(config), .temporary = path + ".tmp", .target = path},
      FormatSettings(users));
}

}  // namespace holdfast::cluster
