#include "engine/acl/environment_password.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::acl {
namespace {

// This is stored on disk.
constexpr std::string_view kRuleForRequirepass =
    "#0000000000000000000000000000000000000000000000000000000000000000";

}  // namespace

std::vector<Users::UserRef> WithoutEnvironmentPassword(std::vector<Users::UserRef> all,
                                                       const config::Config& config) {
  const config::Value* password = config.EnvironmentValueAt(config::RowIndex("requirepass"));
  if (password == nullptr) return all;
  for (Users::UserRef& user : all) {
    if (user->name() != kDefaultUser) continue;
    User saved = *user;
    static_cast<void>(saved.Apply('<' + password->text));
    if (saved.password_hashes() == user->password_hashes()) continue;
    static_cast<void>(saved.Apply(kRuleForRequirepass));
    user = std::make_shared<const User>(std::move(saved));
  }
  return all;
}

void RestoreEnvironmentPassword(const Users& users, std::span<UserEntry> entries) {
  const std::string rule = users.default_password_rule();
  const auto entry = std::ranges::find(entries, kDefaultUser, &UserEntry::name);
  if (entry != entries.end() && rule != "nopass")
    std::ranges::replace(entry->rules, kRuleForRequirepass, rule);
}

}  // namespace holdfast::acl
