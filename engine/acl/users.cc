#include "engine/acl/users.h"

#include <fmt/core.h>

#include <set>
#include <utility>

#include "engine/acl/password.h"
#include "engine/acl/words.h"
#include "holdfast/check.h"

namespace holdfast::acl {
namespace {

bool IsOpenDefaultUser(const User& user) {
  return user.name() == kDefaultUser && user.enabled() && !user.needs_password();
}

}  // namespace

Users::Users(const commands::CommandTable& table) : table_(table) { Put(User::Default(table)); }

// Under the mutex, or before anybody else knows this.
void Users::Put(User user) {
  const auto known = users_.find(user.name());
  user.set_id(known != users_.end() ? known->second->id() : next_id_++);
  std::string name = user.name();
  users_.insert_or_assign(std::move(name), std::make_shared<const User>(std::move(user)));
}

// Under the mutex, after the new users are in their places.
void Users::Publish() {
  const auto found = users_.find(kDefaultUser);
  HF_CHECK(found != users_.end());
  const User& user = *found->second;
  login_needed_.store(!IsOpenDefaultUser(user) || own_login_, std::memory_order_release);
  generation_.fetch_add(1, std::memory_order_acq_rel);
}

Users::UserRef Users::Find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

std::vector<Users::UserRef> Users::All() const {
  const std::lock_guard lock(mutex_);
  std::vector<UserRef> all;
  for (const auto& [name, user] : users_) all.push_back(user);
  return all;
}

User Users::NewUser(std::string_view name) const {
  return {name, table_, new_have_all_channels_.load(std::memory_order_relaxed)};
}

Users::Outcome Users::Change(std::string_view name, std::span<const std::string_view> rules) {
  const auto joined = JoinSelectors(rules);
  if (!joined) {
    return std::unexpected(fmt::format("Unmatched parenthesis in acl selector starting at '{}'.",
                                       UntilNul(joined.error())));
  }
  const std::lock_guard lock(mutex_);
  const auto known = users_.find(name);
  User user = known != users_.end() ? *known->second : NewUser(name);
  user.set_all_channels(new_have_all_channels_.load(std::memory_order_relaxed));
  for (const std::string& rule : *joined) {
    const RuleError error = user.Apply(rule);
    if (error == RuleError::kNone) continue;
    // Other errors keep Redis's exact text.
    const std::string reason =
        LimitsDatabases(rule) ? ExplainRule(rule, error) : std::string(TextOf(error));
    return std::unexpected(
        fmt::format("Error in ACL SETUSER modifier '{}': {}", UntilNul(rule), reason));
  }
  Put(std::move(user));
  Publish();
  return {};
}

void Users::SetOwnLogin(std::span<const std::string> rules) {
  const std::lock_guard lock(mutex_);
  own_login_.reset();
  if (!rules.empty()) {
    User& login = own_login_.emplace(NewUser(kDefaultUser));
    for (const std::string& rule : rules) HF_CHECK(login.Apply(rule) == RuleError::kNone);
  }
  Publish();
}

bool Users::UsesOwnLogin() const {
  const std::lock_guard lock(mutex_);
  return own_login_ && IsOpenDefaultUser(*users_.find(kDefaultUser)->second);
}

bool Users::Accepts(const User& user, std::string_view password) const {
  if (!IsOpenDefaultUser(user)) return user.Accepts(password);
  const std::lock_guard lock(mutex_);
  return !own_login_ || own_login_->Accepts(password);
}

void Users::FollowCommands() {
  const std::lock_guard lock(mutex_);
  for (auto& [name, known] : users_) {
    auto user = std::make_shared<User>(*known);
    user->FollowCommands();
    known = std::move(user);
  }
  Publish();
}

bool Users::Delete(std::string_view name) {
  HF_CHECK(name != kDefaultUser);
  const std::lock_guard lock(mutex_);
  const auto found = users_.find(name);
  if (found == users_.end()) return false;
  users_.erase(found);
  Publish();
  return true;
}

void Users::SetDefaultPassword(std::string_view password) {
  const std::lock_guard lock(mutex_);
  User user = *users_.find(kDefaultUser)->second;
  static_cast<void>(user.Apply("resetpass"));
  default_password_rule_ = password.empty() ? "nopass" : '#' + HashPassword(password);
  static_cast<void>(user.Apply(default_password_rule_));
  Put(std::move(user));
  Publish();
}

std::string Users::default_password_rule() const {
  const std::lock_guard lock(mutex_);
  return default_password_rule_;
}

void Users::set_default_password_rule(std::string rule) {
  const std::lock_guard lock(mutex_);
  default_password_rule_ = std::move(rule);
}

StoredPasswords Users::stored_passwords() const {
  const std::lock_guard lock(mutex_);
  return stored_passwords_;
}

void Users::set_stored_passwords(StoredPasswords stored) {
  const std::lock_guard lock(mutex_);
  stored_passwords_ = std::move(stored);
}

// Who has a right to all keys or channels loses nothing by a rule that adds some.
Users::Outcome Users::Build(const UserEntry& entry, LoadMode mode, std::vector<User>& built) const {
  const auto known = mode == LoadMode::kMerge ? users_.find(entry.name) : users_.end();
  User user = known != users_.end() ? *known->second : NewUser(entry.name);
  user.set_all_channels(new_have_all_channels_.load(std::memory_order_relaxed));
  for (const std::string& rule : entry.rules) {
    const RuleError error = user.Apply(rule);
    const bool has_more = known != users_.end() && (error == RuleError::kKeysAfterAll ||
                                                    error == RuleError::kChannelsAfterAll);
    if (error == RuleError::kNone || has_more) continue;
    return std::unexpected(fmt::format(
        "{}{}Error loading ACL rule '{}' for the user named '{}': {}", entry.place,
        entry.place.empty() ? "" : ": ", ShownRule(rule), entry.name, ExplainRule(rule, error)));
  }
  if (known != users_.end()) user.DropRepeatedSelectors();
  built.push_back(std::move(user));
  return {};
}

// A user that exists before and after keeps its id, so that its connections stay open.
Users::Outcome Users::Load(std::span<const UserEntry> entries, LoadMode mode) {
  const std::lock_guard lock(mutex_);
  std::vector<User> built;
  for (const UserEntry& entry : entries) {
    if (auto done = Build(entry, mode, built); !done) return done;
  }
  if (mode == LoadMode::kAll) {
    std::set<std::string_view> kept = {kDefaultUser};
    for (const UserEntry& entry : entries) kept.insert(entry.name);
    std::erase_if(users_, [&kept](const auto& known) { return !kept.contains(known.first); });
  }
  for (User& user : built) Put(std::move(user));
  Publish();
  return {};
}

}  // namespace holdfast::acl
