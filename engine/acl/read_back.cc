#include "engine/acl/read_back.h"

#include <fmt/core.h>

#include "engine/acl/words.h"
#include "engine/commands/spec/absent_commands.h"
#include "engine/config/conf_line.h"

namespace holdfast::acl {
namespace {

// The first command or subcommand in the user's rules for which `matches(entry)` holds, or an empty
// text. The entry is null if the command has been removed.
template <typename Predicate>
std::string FindNamedCommand(const Users& users, const User& user, const Predicate& matches) {
  for (const Selector& selector : user.selectors()) {
    const std::string rules = selector.CommandRules();
    for (const std::string_view rule : SplitAtEach(rules, " ")) {
      const std::string_view name = rule.substr(1);
      if (name.starts_with('@') || commands::IsAbsentCommand(name)) continue;
      const commands::CommandEntry* entry = users.table().FindOriginal(name);
      if (entry == nullptr) entry = users.table().FindOriginal(name.substr(0, name.find('|')));
      if (matches(entry)) return std::string(name);
    }
  }
  return {};
}

}  // namespace

bool MakesSameUser(const Users& users, const User& user, std::span<const std::string_view> words) {
  const auto rules = JoinSelectors(words);
  if (!rules) return false;
  User again = users.NewUser(user.name());
  for (const std::string& rule : *rules) {
    if (again.Apply(rule) != RuleError::kNone) return false;
  }
  return again.Rules(RuleText::kToReadBack) == user.Rules(RuleText::kToReadBack);
}

bool ReadsBack(const Users& users, const User& user) {
  const std::string text = user.Rules(RuleText::kToReadBack);
  return MakesSameUser(users, user, SplitAtEach(text, " "));
}

std::string WhyNotReadBack(const Users& users, const User& user) {
  const std::string name = config::QuoteArgument(user.name());
  const std::string removed = FindNamedCommand(
      users, user, [](const commands::CommandEntry* entry) { return entry == nullptr; });
  if (!removed.empty()) {
    return fmt::format("user {}: a rule names the command {}, which is no longer loaded", name,
                       config::QuoteArgument(removed));
  }
  return fmt::format(
      "user {}: its rules would change if they were saved and loaded again; check the patterns in "
      "its selectors",
      name);
}

std::string RuleOfLateCommand(const Users& users, std::span<const Users::UserRef> all) {
  const size_t at_start = users.commands_at_start();
  if (users.table().entry_count() <= at_start) return {};
  for (const Users::UserRef& user : all) {
    const std::string late =
        FindNamedCommand(users, *user, [at_start](const commands::CommandEntry* entry) {
          return entry != nullptr && entry->index >= at_start;
        });
    if (late.empty()) continue;
    return fmt::format("user {}: a rule names the command {}, which was added after startup",
                       config::QuoteArgument(user->name()), config::QuoteArgument(late));
  }
  return {};
}

}  // namespace holdfast::acl
