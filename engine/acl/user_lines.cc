#include "engine/acl/user_lines.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/acl/password.h"
#include "engine/acl/words.h"
#include "engine/config/conf_line.h"
#include "engine/config/plain_text.h"

namespace holdfast::acl {
namespace {

// In the password of ">password" or "<password", the name of a character that nobody sees; else
// empty. (What ACL SAVE writes has hashes instead.)
std::string_view SlipInPassword(std::string_view rule) {
  if (!rule.starts_with('>') && !rule.starts_with('<')) return {};
  for (size_t at = 1; at < rule.size(); ++at) {
    const std::string_view slip = config::SlipAt(rule.substr(at), at == 1);
    if (!slip.empty()) return slip;
  }
  return {};
}

// A comment is a line that begins with #, or it begins at a # that stands alone among the rules.
// Neither is valid in Redis, so no file of Redis changes its meaning.
std::string_view WithoutComment(std::string_view line) {
  if (line.starts_with('#')) return {};
  const std::vector<std::string_view> words = SplitAtEach(line, " \t");
  for (size_t i = 2; i < words.size(); ++i) {
    if (words[i] != "#") continue;
    // This is a hash with a stray space, which must be reported.
    if (i + 1 < words.size() && IsPasswordHash(words[i + 1])) break;
    return config::TrimLine(line.substr(0, static_cast<size_t>(words[i].data() - line.data())));
  }
  return line;
}

// Explains a first word that looks like "user" but is not.
std::string FirstWordAdvice(std::string_view word) {
  if (word.starts_with("user\t")) return "; separate words with spaces, not tabs";
  if (word == "role") return "; Valkey's roles are not supported, so give their rules to each user";
  const std::string_view slip = config::SlipInLine(word);
  return slip.empty() ? "" : fmt::format("; the line contains {}", slip);
}

// A word that is no rule may be a password without its >, or the rest of a password with a space.
// It is shown only if it looks like a rule or a key pattern, because errors reach the system log.
bool MayBePassword(std::span<const std::string> rules, size_t index) {
  const std::string& word = rules[index];
  if (word.find_first_of("~%&+-(") == 0 || word.ends_with('*')) return false;
  return !word.contains(':') || (index > 0 && rules[index - 1].find_first_of("><") == 0);
}

class LineReader {
 public:
  LineReader(const Users& users, std::string_view path) : users_(users), path_(path) {}

  void Read(std::string_view line, size_t number) {
    const std::vector<std::string_view> words = SplitAtEach(line, " ");
    if (words[0] != "user" || words.size() < 2) {
      errors_ += fmt::format("{}:{} should start with user keyword followed by the username{}. ",
                             path_, number, FirstWordAdvice(words[0]));
    } else if (HasSpaces(words[1])) {
      errors_ += fmt::format("'{}:{}: username '{}' contains invalid characters. ", path_, number,
                             ShownRule(words[1]));
    } else if (names_.contains(words[1])) {
      errors_ += fmt::format("WARNING: Duplicate user '{}' found on line {}. ", words[1], number);
    } else {
      ReadRules(words, number);
    }
  }

  // The error text of a large file that is no ACL file would be many times the size of the file.
  bool HasEnoughErrors() const { return errors_.size() > kMostErrorBytes; }

  std::expected<std::vector<UserEntry>, std::string> Finish() && {
    if (errors_.empty()) return std::move(entries_);
    if (HasEnoughErrors()) {
      errors_.resize(kMostErrorBytes);
      errors_ += "... Further errors are not shown. ";
    }
    return std::unexpected(errors_ +
                           "WARNING: ACL errors detected, no change to the previously active ACL "
                           "rules was performed");
  }

 private:
  static constexpr size_t kMostErrorBytes = size_t{16} << 10;

  // Rules are tried on a new user. Unknown commands are all named, of other errors the first: it
  // may be the reason of those that follow.
  void ReadRules(std::span<const std::string_view> words, size_t number) {
    auto rules = JoinSelectors(words.subspan(2));
    if (!rules) {
      errors_ += fmt::format("{}:{}: Unmatched parenthesis in selector definition.", path_, number);
      return;
    }
    User user = users_.NewUser(words[1]);
    bool wrong = false;
    for (size_t i = 0; i < rules->size(); ++i) {
      if (HasEnoughErrors()) return;
      const std::string& rule = (*rules)[i];
      if (const std::string_view slip = SlipInPassword(rule); !slip.empty()) {
        errors_ += fmt::format("{}:{}: A password contains {}: retype it, or give its hash. ",
                               path_, number, slip);
      }
      const RuleError error = user.Apply(rule);
      if (error == RuleError::kNone) continue;
      if (error != RuleError::kUnknownCommand && std::exchange(wrong, true)) continue;
      const bool hidden = error == RuleError::kSyntax && MayBePassword(*rules, i);
      errors_ += fmt::format("{}:{}: Error in applying operation {}: {}. ", path_, number,
                             hidden ? fmt::format("number {}", i + 1) : "'" + ShownRule(rule) + "'",
                             ExplainRule(rule, error));
    }
    names_.insert(words[1]);
    entries_.push_back({std::string(words[1]), *std::move(rules)});
  }

  const Users& users_;
  std::string_view path_;
  std::vector<UserEntry> entries_;
  std::set<std::string_view> names_;  // views into the text of the file
  std::string errors_;
};

}  // namespace

std::expected<std::vector<UserEntry>, std::string> ParseUserLines(const Users& users,
                                                                  std::string_view text,
                                                                  std::string_view path) {
  LineReader reader(users, path);
  size_t number = 0;
  for (size_t at = 0; at < text.size() && !reader.HasEnoughErrors();) {
    const size_t end = std::min(text.find('\n', at), text.size());
    const std::string_view line = WithoutComment(config::TrimLine(text.substr(at, end - at)));
    at = end + 1;
    ++number;
    if (!line.empty()) reader.Read(line, number);
  }
  return std::move(reader).Finish();
}

std::string WriteUserLines(std::span<const Users::UserRef> users) {
  std::string text;
  for (const Users::UserRef& user : users)
    text += fmt::format("user {} {}\n", user->name(), user->Rules(RuleText::kToReadBack));
  return text;
}

}  // namespace holdfast::acl
