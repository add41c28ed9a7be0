#include "engine/acl/default_password.h"

#include <fmt/core.h>

#include <algorithm>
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

bool ProtectOpenDefaultUser(const Users& users, std::span<UserEntry> entries, LoadMode mode) {
  std::string password_rule = users.default_password_rule();
  const auto entry = std::ranges::find(entries, kDefaultUser, &UserEntry::name);
  if (entry == entries.end() || password_rule == "nopass") return false;
  User user = mode == LoadMode::kMerge ? *users.Default() : users.NewUser(kDefaultUser);
  // The load reports a wrong rule.
  for (const std::string& rule : entry->rules) static_cast<void>(user.Apply(rule));
  // Redis 6.0 saves no rule for channels, and a user with all commands can grant them to itself.
  static_cast<void>(user.Apply("allchannels"));
  if (!user.enabled() || user.needs_password() || !user.MayDoAll()) return false;
  entry->rules.push_back(std::move(password_rule));
  return true;
}

void WarnAfterLoad(const Users& users, const config::Config& config, UserFileLoad load,
                   Logger* logger) {
  const std::string file = config.Text("aclfile");
  const bool is_open = !users.LoginNeeded();
  if (load.added_password) {
    Warn(logger, fmt::format("The aclfile '{}' gives the default user all permissions and no "
                             "password, so that user gets the password of requirepass.",
                             file));
  } else if (users.file_defines_default() && !config.Text("requirepass").empty()) {
    Warn(logger, fmt::format("The aclfile '{}' defines the default user, so the file takes "
                             "precedence over requirepass.{}",
                             file, is_open ? kOpenToAll : ""));
  } else if (load.login_was_needed && is_open) {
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

void ApplyRequirepass(Users& users, const config::Config& config, bool is_shared, Logger* logger) {
  const bool login_was_needed = users.LoginNeeded();
  users.SetDefaultPassword(config.Text("requirepass"));
  if (login_was_needed && !users.LoginNeeded()) {
    Warn(logger, fmt::format("An empty requirepass has removed the default user's password.{}",
                             kOpenToAll));
  }
  if (is_shared || !users.file_defines_default()) return;
  Warn(logger, fmt::format("requirepass has changed the default user, but the aclfile '{}' "
                           "defines that user. The next ACL LOAD or restart can undo the change "
                           "unless you run ACL SAVE.",
                           config.Text("aclfile")));
}

}  // namespace holdfast::acl
