#include "engine/acl/default_password.h"

#include <fmt/core.h>

#include <string>
#include <string_view>
#include <utility>

namespace holdfast::acl {
namespace {

constexpr std::string_view kOpenToAll = " Clients can connect without a password.";

void Warn(Logger* logger, std::string_view line) {
  if (logger != nullptr) logger->Write(LogLevel::kWarning, line);
}

}  // namespace

void WarnAfterLoad(const Users& users, const config::Config& config, bool login_was_needed,
                   Logger* logger) {
  const std::string file = config.Text("aclfile");
  const bool is_open = !users.LoginNeeded();
  if (users.file_defines_default() && !config.Text("requirepass").empty()) {
    Warn(logger, fmt::format("The aclfile '{}' defines the default user, so the file takes "
                             "precedence over requirepass.{}",
                             file, is_open ? kOpenToAll : ""));
  } else if (login_was_needed && is_open) {
    Warn(logger, fmt::format("Loading the aclfile '{}' has removed the default user's "
                             "protection.{}",
                             file, kOpenToAll));
  }
}

void WarnAfterConfUsers(const Users& users, const config::Config& config, Logger* logger) {
  const std::string password = config.Text("requirepass");
  if (password.empty() || users.Default()->Accepts(password)) return;
  Warn(logger,
       "requirepass has no effect, because the line 'user default' disables that user or gives it "
       "other passwords.");
}

// A follower is also called after a CONFIG SET that was refused. It must not apply the old value
// then: an empty one would remove a password that came from a file or from ACL SETUSER.
config::Config::Follower FollowRequirepass(Users& users, const config::Config& config,
                                           Logger* logger) {
  return [&users, logger, applied = config.Text("requirepass")](const config::Config& now) mutable {
    std::string password = now.Text("requirepass");
    if (password == applied) return;
    applied = std::move(password);
    users.SetDefaultPassword(applied);
    if (!users.file_defines_default()) return;
    Warn(logger, fmt::format("requirepass has changed the default user, but the aclfile '{}' "
                             "defines that user. The next ACL LOAD or restart undoes the change "
                             "unless you run ACL SAVE.",
                             now.Text("aclfile")));
  };
}

}  // namespace holdfast::acl
