#include "engine/core/configured_users.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "engine/acl/user.h"

namespace holdfast {
namespace {

using UserRules = std::optional<std::vector<std::string>>;

bool IsLoginRule(std::string_view rule) {
  return rule == "on" || rule == "off" || rule == "nopass" || rule.starts_with('#');
}

// The default user's login is compared separately, so its rules are left out.
UserRules ComparedRules(const SettingsRecord& record, const std::string& name) {
  const auto user = record.users.find(name);
  if (user == record.users.end()) return std::nullopt;
  std::vector<std::string> rules = user->second;
  if (name == acl::kDefaultUser) std::erase_if(rules, IsLoginRule);
  return rules;
}

}  // namespace

std::vector<std::string> DefaultLoginRules(const SettingsRecord& record) {
  std::vector<std::string> rules;
  std::ranges::copy_if(record.users.at(std::string(acl::kDefaultUser)), std::back_inserter(rules),
                       IsLoginRule);
  if (std::ranges::count(rules, "on") == 0) return {"off"};
  if (std::ranges::count(rules, "nopass") != 0) return {};
  std::ranges::sort(rules);
  return rules;
}

std::string NameUnappliedUsers(const SettingsRecord& configured,
                               const std::optional<SettingsRecord>& settled,
                               const SettingsRecord& shared) {
  // A file without a password asks for nothing. CONFIG REWRITE writes such files.
  const std::vector<std::string> login = DefaultLoginRules(configured);
  if (!login.empty() && login != DefaultLoginRules(shared) &&
      (!settled || login != DefaultLoginRules(*settled)))
    return login.front() == "off" ? "the disabled default user" : "requirepass";
  if (!settled) return {};
  const std::string& password = configured.password_rule;
  if (password != "nopass" && password != settled->password_rule &&
      std::ranges::count(shared.users.at(std::string(acl::kDefaultUser)), password) == 0)
    return "requirepass, which the configured default user overrides";
  SettingsRecord wanted{.is_whole = true};
  SettingsRecord present{.is_whole = true};
  for (const SettingsRecord* record : {&configured, &*settled}) {
    for (const auto& [name, ignored] : record->users) {
      const UserRules rules = ComparedRules(configured, name);
      if (rules == ComparedRules(*settled, name)) continue;
      if (rules) wanted.users[name] = *rules;
      if (const UserRules in_force = ComparedRules(shared, name)) present.users[name] = *in_force;
    }
  }
  return NameDifferences(wanted, present);
}

}  // namespace holdfast
