#include "server/process/container_settings.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "engine/persistence/directory/data_directory.h"
#include "holdfast/check.h"
#include "server/process/data_owner.h"

namespace holdfast::server {
namespace {

// Protected mode alone would not do, because a proxy beside the container makes remote clients
// look local. It still applies if these settings leave the default user without a password.
bool IsMeantForTheNetwork(const config::Config& config) {
  return !config.Text("requirepass").empty() || !config.Text("aclfile").empty() ||
         !config.directives().users.empty() || config.Integer("tls-port") != 0 ||
         !config.Text("cluster-tls-cert-file").empty() || !config.Bool("protected-mode");
}

bool IsWriteDenied(const std::string& path) {
  return ::access(path.c_str(), W_OK) != 0 && errno == EACCES;
}

}  // namespace

bool RunsInContainerImage() {
  const char* value = std::getenv("HOLDFAST_CONTAINER");
  return value != nullptr && std::string_view(value) == "1";
}

void ApplyContainerSettings(config::Config& config) {
  if (!config.IsSet("bind") && IsMeantForTheNetwork(config))
    HF_CHECK(config.SetFromEnvironment("bind", std::vector<std::string>{"*", "-::*"}));
  // A container ends with its first process.
  HF_CHECK(config.SetFromEnvironment("daemonize", std::vector<std::string>{"no"}));
}

void ReportContainerSettings(const config::Config& config, Logger& log) {
  if (!RunsInContainerImage()) return;
  if (!config.IsSet("bind")) {
    log.Write(LogLevel::kWarning,
              "There is no password, so the server accepts no connections from outside the "
              "container. Set HOLDFAST_PASSWORD or HOLDFAST_PASSWORD_FILE. To let everyone connect "
              "without a password, add the option '--protected-mode no'.");
  }
}

Status PrepareContainerVolume(const config::Config& config) {
  const std::string directory = config.Text("dir");
  HF_TRY_STATUS(KeepOwnerOfData(directory));
  const std::optional<DataOwner> owner = OwnerOfData(directory);
  if (!owner || owner->user == ::geteuid()) return {};
  if (!IsWriteDenied(directory) &&
      !IsWriteDenied(fmt::format("{}/{}", directory, DataDirectory::kLockName)))
    return {};
  return MakeError(
      ErrorCode::kDenied,
      fmt::format("the data in {0} belongs to the user {1}, but the container runs as the user "
                  "{3}: run 'chown -R {3}:{4} {0}' in a container with '--user 0', or start this "
                  "container with '--user {1}:{2}'",
                  directory, owner->user, owner->group, ::geteuid(), ::getegid()));
}

}  // namespace holdfast::server
