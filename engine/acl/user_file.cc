#include "engine/acl/user_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>

#include "engine/acl/conf_users.h"
#include "engine/acl/default_password.h"
#include "engine/acl/environment_password.h"
#include "engine/acl/read_back.h"
#include "engine/acl/user_lines.h"
#include "engine/acl/user_records.h"
#include "engine/acl/words.h"
#include "engine/config/conf_file.h"
#include "engine/config/conf_rewrite.h"

namespace holdfast::acl {
namespace {

using Entries = std::expected<std::vector<UserEntry>, std::string>;

bool HoldsRecords(std::string_view path) {
  return EndsWithWord(path, ".json") || EndsWithWord(path, ".yaml") || EndsWithWord(path, ".yml");
}

Entries ParseUsers(const Users& users, const std::string& name, std::string_view text,
                   LoadMode mode, std::vector<std::string>& warnings) {
  return HoldsRecords(name) ? ParseUserRecords(users.table(), text, name, mode, warnings)
                            : ParseUserLines(users, text, name);
}

bool DescribesUser(const UserEntry& entry, const Users::UserRef& user) {
  std::string rules;
  for (const std::string& rule : entry.rules) rules.append(rules.empty() ? "" : " ").append(rule);
  return entry.name == user->name() && rules == user->Rules(RuleText::kToReadBack);
}

// The text goes through the real reader, so that every limit of the reader holds for the writer.
Users::Outcome CheckReadable(const Users& users, const config::Config& config,
                             std::span<const Users::UserRef> all, std::string_view text) {
  if (const Status fits = config::CheckConfSize(config.Text("aclfile"), text.size()); !fits)
    return std::unexpected(fits.error().message);
  std::vector<std::string> warnings;
  const Entries entries = ParseUsers(users, config.Text("aclfile"), text, LoadMode::kAll, warnings);
  if (!entries) return std::unexpected("the new file could not be loaded: " + entries.error());
  if (!std::ranges::equal(*entries, all, DescribesUser))
    return std::unexpected("the new file would not load as the same users and rules");
  return {};
}

// Whether only unsaved changes protect the default user.
bool IsOpenAfterRestart(const Users& users, std::span<const UserEntry> entries) {
  return users.LoginNeeded() && users.default_password_rule() == "nopass" &&
         std::ranges::find(entries, kDefaultUser, &UserEntry::name) == entries.end();
}

// The reason alone, as Redis shows it: the path stands beside it already.
std::string_view WhyNotOpened(const Error& error, const std::string& path) {
  const std::string_view message = error.message;
  const size_t named = message.find(path);
  const size_t reason =
      named == std::string_view::npos ? named : message.find(": ", named + path.size());
  return reason == std::string_view::npos ? message : message.substr(reason + 2);
}

}  // namespace

std::expected<std::string, std::string> ReadUserFile(const config::Config& config,
                                                     FileSystem& files) {
  const std::string path = config.Path("aclfile");
  auto text = config::ReadConfFile(files, path);
  if (text) return *std::move(text);
  return std::unexpected(fmt::format("Error loading ACLs, opening file '{}': {}", path,
                                     WhyNotOpened(text.error(), path)));
}

Users::Outcome LoadUsers(Users& users, const config::Config& config, FileSystem& files,
                         LoadMode mode, Logger* logger) {
  auto text = ReadUserFile(config, files);
  if (!text) return std::unexpected(std::move(text).error());
  return LoadUsers(users, config, {config.Text("aclfile"), *std::move(text)}, mode, logger);
}

Users::Outcome LoadUsers(Users& users, const config::Config& config, const UserFile& file,
                         LoadMode mode, Logger* logger) {
  std::vector<std::string> warnings;
  Entries entries = ParseUsers(users, file.name, file.text, mode, warnings);
  if (!entries) return std::unexpected(std::move(entries).error());
  const bool login_was_needed = users.LoginNeeded();
  if (auto loaded = LoadWithRequirepass(users, *entries, mode); !loaded) return loaded;
  if (logger == nullptr) return {};
  if (entries->empty()) {
    warnings.push_back(
        fmt::format("The aclfile '{}' is empty: it defines no users.{}", file.name,
                    users.LoginNeeded() ? "" : " Clients can connect without a password."));
  }
  if (login_was_needed && !users.LoginNeeded()) {
    warnings.push_back(fmt::format(
        "The aclfile '{}' gives the default user nopass. Clients can connect without a password.",
        file.name));
  } else if (IsOpenAfterRestart(users, *entries)) {
    warnings.push_back(
        fmt::format("The aclfile '{}' does not define the default user. Run ACL SAVE to keep that "
                    "user's protection at a restart.",
                    file.name));
  }
  for (const std::string& warning : warnings) logger->Write(LogLevel::kWarning, warning);
  WarnIfRequirepassIsOverridden(users, config, logger);
  return {};
}

Users::Outcome SaveUsers(Users& users, const config::Config& config, FileSystem& files) {
  const std::string path = config.Path("aclfile");
  const std::vector<Users::UserRef> live = users.All();
  const std::vector<Users::UserRef> all = WithoutEnvironmentPassword(live, config);
  for (const Users::UserRef& user : all) {
    if (!ReadsBack(users, *user)) return std::unexpected(WhyNotReadBack(users, *user));
  }
  if (auto known = CheckCommandsOfNextStart(users, config, files, all); !known) return known;
  std::string text;
  if (HoldsRecords(path)) {
    auto records = WriteUserRecords(all, EndsWithWord(path, ".json"));
    if (!records) return std::unexpected(std::move(records).error());
    text = *std::move(records);
  } else {
    text = WriteUserLines(all);
  }
  if (auto readable = CheckReadable(users, config, all, text); !readable) return readable;
  if (auto saved = config::ReplaceFile(files, path, text); !saved)
    return std::unexpected(saved.error().message);
  const auto saved_default = std::ranges::find(live, kDefaultUser, &User::name);
  users.set_stored_passwords({.hashes = (*saved_default)->password_hashes()});
  return {};
}

Users::Outcome StartUsers(Users& users, const config::Config& config, FileSystem& files,
                          Logger* logger) {
  users.set_new_have_all_channels(config.Bool("acl-pubsub-default"));
  users.set_commands_at_start(users.table().entry_count());
  const std::string password = config.Text("requirepass");
  if (!password.empty()) users.SetDefaultPassword(password);
  const bool has_file = !config.Text("aclfile").empty();
  if (has_file && !config.directives().users.empty()) {
    return std::unexpected(
        "users are defined in the configuration file and an aclfile is also set: use only one of "
        "the two");
  }
  if (has_file) return LoadUsers(users, config, files, LoadMode::kAll, logger);
  if (auto loaded = LoadConfUsers(users, config.directives()); !loaded) return loaded;
  WarnIfRequirepassIsOverridden(users, config, logger);
  return {};
}

}  // namespace holdfast::acl
