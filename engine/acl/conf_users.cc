#include "engine/acl/conf_users.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "engine/acl/default_password.h"
#include "engine/acl/environment_password.h"
#include "engine/acl/read_back.h"
#include "engine/acl/words.h"
#include "engine/config/conf_line.h"
#include "engine/config/conf_rewrite.h"

namespace holdfast::acl {
namespace {

// Words that the conf file would read otherwise, or take for a slip of an editor's, in quotes.
std::string QuotedWords(std::string_view text) {
  std::string quoted;
  for (const std::string_view word : SplitAtEach(text, " ")) {
    if (!quoted.empty()) quoted += ' ';
    const bool plain = !word.empty() && std::ranges::all_of(word, [](char c) {
      return c > ' ' && c <= '~' && c != '"' && c != '\'';
    });
    quoted += plain ? std::string(word) : config::QuoteArgument(word);
  }
  return quoted;
}

// The user's rules as words of a conf file, whose quotes can hold a selector as a whole.
std::string ConfWords(const Users& users, const User& user) {
  if (ReadsBack(users, user)) return QuotedWords(user.Rules(RuleText::kToReadBack));
  User without = user;
  static_cast<void>(without.Apply("clearselectors"));
  std::string words = QuotedWords(without.Rules(RuleText::kToReadBack));
  for (const Selector& selector : user.selectors().subspan(1))
    words +=
        ' ' + config::QuoteArgument('(' + QuotedWords(selector.Text(RuleText::kToReadBack)) + ')');
  return words;
}

std::string ConfLineOf(const Users& users, const User& user) {
  return fmt::format("user {} {}", QuotedWords(user.name()), ConfWords(users, user));
}

// Whether a start reads the line as this user. Its first two words are "user" and the name.
bool LineMakesUser(const Users& users, const User& user, std::string_view line) {
  const auto words = config::SplitArguments(line);
  if (!words || words->size() < 2 || (*words)[1] != user.name()) return false;
  return MakesSameUser(users, user,
                       std::vector<std::string_view>(words->begin() + 2, words->end()));
}

std::vector<Users::UserRef> UsersThatNeedLines(const Users& users, const config::Config& config) {
  if (!config.Text("aclfile").empty()) return {};
  std::vector<Users::UserRef> all = users.All();
  User usual = User::Default(users.table());
  if (const std::string password = config.Text("requirepass"); !password.empty())
    static_cast<void>(usual.Apply('>' + password));
  if (all.size() == 1 && all[0]->Rules() == usual.Rules()) return {};
  return WithoutEnvironmentPassword(std::move(all), config);
}

// CONFIG REWRITE does not change included files, and a user may be defined only once. So a user of
// an included file gets no line, and it must still be what that file says.
Users::Outcome CheckIncludedUsers(const Users& users, const config::Config& config,
                                  const config::Directives& kept) {
  Users included(users.table());
  included.set_new_have_all_channels(config.Bool("acl-pubsub-default"));
  if (const std::string password = config.Text("requirepass"); !password.empty())
    included.SetDefaultPassword(password);
  if (auto loaded = LoadConfUsers(included, kept); !loaded) return loaded;
  for (const std::vector<std::string>& line : kept.users) {
    const Users::UserRef now = users.Find(line[0]);
    if (now != nullptr &&
        now->Rules(RuleText::kToReadBack) == included.Find(line[0])->Rules(RuleText::kToReadBack))
      continue;
    return std::unexpected(
        fmt::format("user {} differs from its definition in an included file: change or remove "
                    "it there",
                    config::QuoteArgument(line[0])));
  }
  return {};
}

// Whether the operator has added a loadmodule line since the start.
bool HasNewModule(const config::Config& config, const config::Directives& kept) {
  const auto& at_start = config.directives().modules;
  return std::ranges::any_of(kept.modules, [&at_start](const std::vector<std::string>& module) {
    return std::ranges::find(at_start, module) == at_start.end();
  });
}

}  // namespace

Users::Outcome LoadConfUsers(Users& users, const config::Directives& directives) {
  std::vector<UserEntry> entries;
  for (size_t i = 0; i < directives.users.size(); ++i) {
    const std::vector<std::string>& line = directives.users[i];
    const std::string place = i < directives.user_places.size() ? directives.user_places[i] : "";
    const auto refuse = [&place](const std::string& why) {
      return std::unexpected(place.empty() ? why : fmt::format("{}: {}", place, why));
    };
    const std::vector<std::string_view> words(line.begin() + 1, line.end());
    auto rules = JoinSelectors(words);
    if (!rules) {
      return refuse(
          fmt::format("Error in user declaration '{}': Unmatched parenthesis in "
                      "acl selector starting at '{}'.",
                      line[0], rules.error()));
    }
    if (HasSpaces(line[0])) return refuse("Spaces not allowed in ACL usernames");
    entries.push_back({line[0], *std::move(rules), place});
  }
  if (entries.empty()) return {};
  return LoadWithRequirepass(users, entries, LoadMode::kReplace);
}

Users::Outcome CheckCommandsOfNextStart(const Users& users, const config::Config& config,
                                        FileSystem& files, std::span<const Users::UserRef> all) {
  const std::string late = RuleOfLateCommand(users, all);
  if (late.empty()) return {};
  if (const auto kept = config::KeptDirectives(config, files); kept && HasNewModule(config, *kept))
    return {};
  return std::unexpected(
      late + ": add a loadmodule line to the configuration file first, or remove the rule");
}

Status RewriteConfWithUsers(const Users& users, const config::Config& config, FileSystem& files) {
  const auto refuse = [](const std::string& why) {
    return config::RewriteError({ErrorCode::kInvalidArgument, why});
  };
  const config::Directives kept = HF_TRY(config::KeptDirectives(config, files));
  if (users.stored_passwords().are_outdated && !config.Text("requirepass").empty()) {
    return refuse(
        "the aclfile still has the default user's old password, which the next start would use "
        "instead of requirepass: run ACL SAVE first");
  }
  if (auto same = CheckIncludedUsers(users, config, kept); !same) return refuse(same.error());
  std::set<std::string_view> included;
  for (const std::vector<std::string>& line : kept.users) included.insert(line[0]);
  const std::vector<Users::UserRef> all = UsersThatNeedLines(users, config);
  if (auto known = CheckCommandsOfNextStart(users, config, files, all); !known)
    return refuse(known.error());
  std::vector<std::string> lines;
  for (const Users::UserRef& user : all) {
    if (included.contains(user->name())) continue;
    lines.push_back(ConfLineOf(users, *user));
    if (!LineMakesUser(users, *user, lines.back())) return refuse(WhyNotReadBack(users, *user));
  }
  return config::RewriteConfFile(config, files, std::move(lines));
}

}  // namespace holdfast::acl
