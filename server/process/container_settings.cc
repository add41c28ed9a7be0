#include "server/process/container_settings.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "engine/core/group_memory_limit.h"
#include "engine/core/resident_size.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/support/machine_memory.h"
#include "holdfast/check.h"
#include "server/process/container_check.h"
#include "server/process/data_owner.h"

namespace holdfast::server {
namespace {

constexpr char kPasswordVariable[] = "HOLDFAST_PASSWORD";
constexpr char kPasswordFileVariable[] = "HOLDFAST_PASSWORD_FILE";
// A client that has not logged in yet can send only short requests.
constexpr size_t kLongestPasswordBytes = 4096;

// An empty variable counts as unset, because Compose passes on a missing one in that way.
std::string EnvironmentValue(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

std::unexpected<Error> PasswordError(std::string_view variable, std::string_view problem) {
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("cannot use {}: {}", variable, problem));
}

// The errors leave out the path, in case it is the password in the wrong variable.
Result<std::string> ReadPasswordFile(const std::string& path) {
  std::string text(kLongestPasswordBytes + sizeof("\r\n"), '\0');
  std::FILE* file = std::fopen(path.c_str(), "re");
  int error = file == nullptr ? errno : 0;
  if (file != nullptr) {
    text.resize(std::fread(text.data(), 1, text.size(), file));
    if (std::ferror(file) != 0) error = errno;
    static_cast<void>(std::fclose(file));
  }
  if (error != 0) {
    return PasswordError(kPasswordFileVariable,
                         fmt::format("the user {} cannot read the file: {}", ::geteuid(),
                                     std::generic_category().message(error)));
  }
  if (text.ends_with('\n')) text.resize(text.size() - (text.ends_with("\r\n") ? 2 : 1));
  if (text.empty()) return PasswordError(kPasswordFileVariable, "the file is empty");
  return text;
}

Status ApplyContainerPassword(config::Config& config) {
  std::string password = EnvironmentValue(kPasswordVariable);
  const std::string path = EnvironmentValue(kPasswordFileVariable);
  const char* variable = path.empty() ? kPasswordVariable : kPasswordFileVariable;
  if (!path.empty()) {
    if (!password.empty()) return PasswordError(variable, "HOLDFAST_PASSWORD is set too");
    password = HF_TRY(ReadPasswordFile(path));
  }
  if (password.empty()) return {};
  if (password.size() > kLongestPasswordBytes) {
    return PasswordError(
        variable, fmt::format("the password is longer than {} bytes", kLongestPasswordBytes));
  }
  if (const auto set = config.SetAtStart("requirepass", {&password, 1}); !set)
    return PasswordError(variable, set.error());
  return {};
}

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

bool RunsInContainerImage() { return EnvironmentValue("HOLDFAST_CONTAINER") == "1"; }

// The last quarter is left to the page cache, and to what the bound of the resident size omits.
uint64_t ContainerMaxmemory(uint64_t cgroup_bytes, uint64_t machine_bytes) {
  if (cgroup_bytes >= machine_bytes) return 0;
  const uint64_t three_quarters = cgroup_bytes / 4 * 3 >> 20 << 20;
  return std::max(kLeastAdvisedMaxmemory,
                  std::min(MaxmemoryThatFits(cgroup_bytes), three_quarters));
}

Status ApplyContainerSettings(config::Config& config) {
  HF_TRY_STATUS(ApplyContainerPassword(config));
  if (!config.IsSet("bind") && IsMeantForTheNetwork(config))
    HF_CHECK(config.SetAtStart("bind", std::vector<std::string>{"*", "-::*"}));
  // CONFIG REWRITE does not save a default, so the value follows the limit of the next container.
  config.SetDefault("maxmemory", static_cast<int64_t>(
                                     ContainerMaxmemory(GroupMemoryLimit(), MachineMemoryBytes())));
  // A container ends with its first process.
  HF_CHECK(config.SetAtStart("daemonize", std::vector<std::string>{"no"}));
  return {};
}

void ReportContainerSettings(const config::Config& config, Logger& log) {
  const bool is_in_image = RunsInContainerImage();
  for (const char* variable : {kPasswordVariable, kPasswordFileVariable}) {
    if (EnvironmentValue(variable).empty()) continue;
    if (is_in_image) {
      log.Write(LogLevel::kNotice, fmt::format("requirepass is taken from {}", variable));
    } else {
      log.Write(LogLevel::kWarning,
                fmt::format("{} is ignored, because only the container image reads it. Set "
                            "requirepass instead.",
                            variable));
    }
  }
  if (!is_in_image) return;
  if (!config.IsSet("maxmemory") && config.Integer("maxmemory") != 0) {
    log.Write(LogLevel::kNotice,
              fmt::format("maxmemory is {}mb, because the container may use {} MiB",
                          config.Integer("maxmemory") >> 20, GroupMemoryLimit() >> 20));
  }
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
