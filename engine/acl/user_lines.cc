#include "engine/acl/user_lines.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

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

class LineReader {
 public:
  LineReader(const Users& users, std::string_view path) : users_(users), path_(path) {}

  void Read(std::string_view line, size_t number) {
    const std::vector<std::string_view> words = SplitAtEach(line, " ");
    if (words[0] != "user" || words.size() < 2) {
      errors_ += fmt::format("{}:{} should start with user keyword followed by the username. ",
                             path_, number);
    } else if (HasSpaces(words[1])) {
      errors_ += fmt::format("'{}:{}: username '{}' contains invalid characters. ", path_, number,
                             words[1]);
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
    for (const std::string& rule : *rules) {
      if (HasEnoughErrors()) return;
      if (const std::string_view slip = SlipInPassword(rule); !slip.empty()) {
        errors_ += fmt::format("{}:{}: A password contains {}: retype it, or give its hash. ",
                               path_, number, slip);
      }
      const RuleError error = user.Apply(rule);
      if (error == RuleError::kNone) continue;
      if (error == RuleError::kUnknownCommand) {
        errors_ += fmt::format("{}:{}: Error in applying operation '{}': {}. ", path_, number, rule,
                               TextOf(error));
      } else if (!wrong) {
        errors_ += fmt::format("{}:{}: {}. ", path_, number, TextOf(error));
        wrong = true;
      }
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
    const std::string_view line = config::TrimLine(text.substr(at, end - at));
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
