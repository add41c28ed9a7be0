#include "engine/acl/default_password.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "engine/acl/environment_password.h"

namespace holdfast::acl {
namespace {

void Warn(Logger* logger, std::string_view line) {
  if (logger != nullptr) logger->Write(LogLevel::kWarning, line);
}

// A wrong rule is passed over, because the load reports it.
User WithRules(User user, const UserEntry& entry) {
  for (const std::string& rule : entry.rules) static_cast<void>(user.Apply(rule));
  return user;
}

}  // namespace

Users::Outcome LoadWithRequirepass(Users& users, std::span<UserEntry> entries, LoadMode mode) {
  RestoreEnvironmentPassword(users, entries);
  StoredPasswords stored;
  if (const auto entry = std::ranges::find(entries, kDefaultUser, &UserEntry::name);
      entry != entries.end()) {
    const User in_file = WithRules(users.NewUser(kDefaultUser), *entry);
    const StoredPasswords before = users.stored_passwords();
    stored.hashes = in_file.password_hashes();
    std::string rule = users.default_password_rule();
    const bool has_requirepass = rule != "nopass";
    stored.are_outdated = has_requirepass && before.are_outdated && before.hashes == stored.hashes;
    const User loaded = mode == LoadMode::kMerge ? WithRules(*users.Default(), *entry) : in_file;
    if (has_requirepass && (stored.are_outdated || !loaded.needs_password()))
      entry->rules.insert(entry->rules.end(), {"resetpass", std::move(rule)});
  }
  if (auto loaded = users.Load(entries, mode); !loaded) return loaded;
  users.set_stored_passwords(std::move(stored));
  return {};
}

void WarnIfRequirepassIsOverridden(const Users& users, const config::Config& config,
                                   Logger* logger) {
  const std::string password = config.Text("requirepass");
  if (password.empty() || users.Default()->Accepts(password)) return;
  Warn(logger,
       "requirepass has no effect, because the default user is disabled or has other passwords.");
}

void ApplyRequirepass(Users& users, const config::Config& config, bool is_shared, Logger* logger) {
  const bool login_was_needed = users.LoginNeeded();
  users.SetDefaultPassword(config.Text("requirepass"));
  if (login_was_needed && !users.LoginNeeded()) {
    Warn(logger,
         "An empty requirepass has removed the default user's password. Clients can connect "
         "without a password.");
  }
  if (config.Text("aclfile").empty()) return;
  StoredPasswords stored = users.stored_passwords();
  stored.are_outdated =
      !is_shared && !stored.hashes.empty() && stored.hashes != users.Default()->password_hashes();
  if (stored.are_outdated) {
    Warn(logger, fmt::format("requirepass has changed the default user, but the aclfile '{}' has "
                             "its old password. Run ACL SAVE to keep the change at a restart.",
                             config.Text("aclfile")));
  }
  users.set_stored_passwords(std::move(stored));
}

}  // namespace holdfast::acl
