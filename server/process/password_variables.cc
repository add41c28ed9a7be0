#include "server/process/password_variables.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <system_error>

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

}  // namespace

Status ApplyPasswordVariables(config::Config& config) {
  std::string password = EnvironmentValue(kPasswordVariable);
  const std::string path = EnvironmentValue(kPasswordFileVariable);
  const char* variable = path.empty() ? kPasswordVariable : kPasswordFileVariable;
  if (!path.empty()) {
    if (!password.empty())
      return PasswordError(variable, "HOLDFAST_PASSWORD is set too; unset one of them");
    password = HF_TRY(ReadPasswordFile(path));
  }
  if (password.empty()) return {};
  if (password.size() > kLongestPasswordBytes) {
    return PasswordError(
        variable, fmt::format("the password is longer than {} bytes", kLongestPasswordBytes));
  }
  if (const auto set = config.SetFromEnvironment("requirepass", {&password, 1}); !set)
    return PasswordError(variable, set.error());
  return {};
}

Status RefusePasswordOfOtherImage(const config::Config& config) {
  if (!config.Text("requirepass").empty() || !config.Text("aclfile").empty() ||
      !config.directives().users.empty())
    return {};
  for (const char* variable :
       {"REDIS_PASSWORD", "REDIS_PASSWORD_FILE", "VALKEY_PASSWORD", "VALKEY_PASSWORD_FILE",
        "REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS"}) {
    const std::string value = EnvironmentValue(variable);
    const bool is_password = std::string_view(variable).contains("PASSWORD");
    if (is_password ? value.empty() : !value.contains("requirepass")) continue;
    return PasswordError(variable,
                         "this image does not read it, so the server would have no password; set "
                         "HOLDFAST_PASSWORD or HOLDFAST_PASSWORD_FILE instead, or unset it");
  }
  return {};
}

void ReportPasswordVariables(Logger& log) {
  for (const char* variable : {kPasswordVariable, kPasswordFileVariable}) {
    if (!EnvironmentValue(variable).empty())
      log.Write(LogLevel::kNotice, fmt::format("requirepass is taken from {}", variable));
  }
}

}  // namespace holdfast::server
