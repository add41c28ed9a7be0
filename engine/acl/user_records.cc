#include "engine/acl/user_records.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "engine/acl/json_document.h"
#include "engine/acl/record_rules.h"
#include "engine/acl/words.h"
#include "engine/acl/yaml_document.h"
#include "engine/config/conf_line.h"
#include "engine/support/nearest_name.h"

namespace holdfast::acl {
namespace {

using Node = YamlDocument::Node;
using Outcome = std::expected<void, std::string>;

// The lists of a record by their names in the file.
struct ListField {
  std::string_view name;
  std::optional<std::vector<std::string>> UserRecord::* list;
};
constexpr ListField kLists[] = {
    {"IncludedCategories", &UserRecord::categories},
    {"ExcludedCategories", &UserRecord::excluded_categories},
    {"IncludedCommands", &UserRecord::commands},
    {"ExcludedCommands", &UserRecord::excluded_commands},
    {"IncludedReadKeys", &UserRecord::read_keys},
    {"IncludedWriteKeys", &UserRecord::write_keys},
    {"IncludedPubSubChannels", &UserRecord::channels},
    {"ExcludedPubSubChannels", &UserRecord::excluded_channels},
};

struct FlagField {
  std::string_view name;
  UserRecord::Flag UserRecord::* flag;
};
constexpr FlagField kFlags[] = {{"Enabled", &UserRecord::enabled},
                                {"NoPassword", &UserRecord::no_password},
                                {"NoKeys", &UserRecord::no_keys}};

constexpr std::string_view kNothing = "the value is empty; a value that begins with # needs quotes";

Outcome Wrong(const Node& node, std::string_view why) {
  return std::unexpected(fmt::format("line {}: {}", node.line(), why));
}

// A field's name in lower case. Of two of the same name one would be lost.
Outcome ReadFieldName(const Node& node, std::vector<std::string>& names) {
  if (node.kind() != Node::Kind::kScalar) return Wrong(node, "a field name is expected here");
  std::string name = InLowerCase(node.text());
  if (name == "name") name = "username";
  if (std::ranges::find(names, name) != names.end())
    return Wrong(node, fmt::format("the field '{}' is given twice", node.text()));
  names.push_back(std::move(name));
  return {};
}

// The words are those of YAML 1.1.
Outcome ReadFlag(const Node& node, std::string_view field, UserRecord::Flag& flag) {
  const std::string text = InLowerCase(node.kind() == Node::Kind::kScalar ? node.text() : "");
  const bool is_true = text == "true" || text == "yes" || text == "on";
  if (!is_true && text != "false" && text != "no" && text != "off")
    return Wrong(node, fmt::format("{} must be true or false", field));
  flag = is_true;
  return {};
}

Outcome ReadList(const Node& node, std::vector<std::string>& texts) {
  if (node.IsNull()) return {};
  if (node.kind() != Node::Kind::kList) return Wrong(node, "a list is expected here");
  for (const Node& item : node.items()) {
    if (item.kind() != Node::Kind::kScalar) return Wrong(item, "a string is expected here");
    if (item.IsNull()) return Wrong(item, kNothing);
    // A rule ends at a NUL, so the channel "*\0x" would become the right to all channels.
    if (item.text().contains('\0')) return Wrong(item, "a list item contains a NUL character");
    texts.emplace_back(item.text());
  }
  return {};
}

// One that is empty lets everybody in, and is hardly meant.
Outcome ReadSecret(const Node& node, std::string_view& text) {
  if (node.kind() != Node::Kind::kScalar) return Wrong(node, "a string is expected here");
  if (node.IsNull()) return Wrong(node, kNothing);
  text = node.text();
  return text.empty() ? Wrong(node, "a password is empty") : Outcome();
}

// As a rule of ACL SETUSER.
Outcome ReadPassword(const Node& node, std::vector<std::string>& rules) {
  std::string_view type;
  std::string_view value;
  if (node.kind() != Node::Kind::kMap) {
    if (auto read = ReadSecret(node, value); !read) return read;
    rules.push_back((value.starts_with('#') ? "" : ">") + std::string(value));
    return {};
  }
  std::vector<std::string> names;
  for (const auto& [name, field] : node.fields()) {
    if (auto read = ReadFieldName(name, names); !read) return read;
    const bool is_type = names.back() == "passwordtype";
    if (!is_type && names.back() != "passwordvalue")
      return Wrong(name, "a password can only have the fields PasswordType and PasswordValue");
    if (auto read = ReadSecret(field, is_type ? type : value); !read) return read;
  }
  const bool hashed = EqualIgnoringCase(type, "sha256");
  if (value.empty() || (!hashed && !EqualIgnoringCase(type, "plaintext")))
    return Wrong(node, "a password needs a value, and its type must be plaintext or SHA256");
  rules.push_back((hashed ? '#' : '>') + std::string(value));
  return {};
}

Outcome ReadPasswords(const Node& node, UserRecord& record) {
  if (node.IsNull()) return {};
  if (node.kind() != Node::Kind::kList) return Wrong(node, "a list is expected here");
  for (const Node& item : node.items()) {
    if (auto read = ReadPassword(item, record.passwords); !read) return read;
  }
  return {};
}

// One text with all rules, of one or several lines, or a list of them.
Outcome ReadRules(const Node& node, UserRecord& record) {
  record.rules.emplace();
  if (node.IsNull() || node.kind() == Node::Kind::kList) return ReadList(node, *record.rules);
  if (node.kind() != Node::Kind::kScalar) return Wrong(node, "Rules must be a string or a list");
  for (const std::string_view word : SplitAtEach(node.text(), " \t\n\v\f\r")) {
    if (!word.empty()) record.rules->emplace_back(word);
  }
  return {};
}

Outcome ReadName(const Node& node, std::string& name) {
  if (node.kind() != Node::Kind::kScalar) return Wrong(node, "Username must be a string");
  if (node.IsNull() || node.text().empty()) return Wrong(node, "Username has no value");
  if (HasSpaces(node.text())) return Wrong(node, "Username must not contain white space or NUL");
  name = node.text();
  return {};
}

Outcome UnknownField(const Node& name) {
  NearestName nearest(name.text());
  for (const char* known : {"Username", "Passwords", "Rules"}) nearest.Consider(known);
  for (const FlagField& known : kFlags) nearest.Consider(known.name);
  for (const ListField& known : kLists) nearest.Consider(known.name);
  const std::string advice =
      nearest.name().empty() ? "" : fmt::format("; did you mean '{}'?", nearest.name());
  return Wrong(name, fmt::format("unknown field '{}'{}", name.text(), advice));
}

Outcome ReadField(std::string_view field, const Node& name, const Node& value, UserRecord& record) {
  if (field == "username") return ReadName(value, record.name);
  if (field == "passwords") return ReadPasswords(value, record);
  if (field == "rules") return ReadRules(value, record);
  for (const FlagField& known : kFlags) {
    if (EqualIgnoringCase(field, known.name))
      return ReadFlag(value, known.name, record.*known.flag);
  }
  for (const ListField& known : kLists) {
    if (EqualIgnoringCase(field, known.name))
      return ReadList(value, (record.*known.list).emplace());
  }
  return UnknownField(name);
}

// ACL rules write a category as "@read", and people copy that.
void RemoveAtSigns(UserRecord::List& categories) {
  if (!categories) return;
  for (std::string& name : *categories) {
    if (EqualIgnoringCase(name, "@all")) name = "*";
    if (name.starts_with('@')) name.erase(0, 1);
  }
}

Outcome ReadRecord(const Node& node, UserRecord& record) {
  if (node.kind() != Node::Kind::kMap)
    return Wrong(node, "a user definition (a map of fields) is expected here");
  std::vector<std::string> names;
  for (const auto& [name, value] : node.fields()) {
    if (auto read = ReadFieldName(name, names); !read) return read;
    if (auto read = ReadField(names.back(), name, value, record); !read) return read;
  }
  if (record.name.empty()) return Wrong(node, "the field Username is missing");
  RemoveAtSigns(record.categories);
  RemoveAtSigns(record.excluded_categories);
  const bool has_lists = std::ranges::any_of(
      kLists, [&record](const ListField& field) { return (record.*field.list).has_value(); });
  if (record.rules && (has_lists || record.no_keys.value_or(false)))
    return Wrong(node, "a user can have either Rules or permission lists, but not both");
  return {};
}

// A short list of categories stands for hundreds of rules, so the size of the file is no bound.
constexpr size_t kMostRuleBytes = size_t{32} << 20;

// A file of many similar users must not flood the log.
constexpr size_t kMostWarnings = 20;

struct FileContents {
  std::vector<UserEntry> entries;
  std::vector<std::string> warnings;
};

// Reads the text of one file. Its errors begin with the line, and the caller adds the path.
class RecordReader {
 public:
  using Contents = std::expected<FileContents, std::string>;

  RecordReader(const commands::CommandTable& table, std::string_view path, LoadMode mode)
      : table_(table), path_(path), adds_(mode == LoadMode::kMerge) {}

  Contents ReadYaml(std::string_view text) const {
    const auto document = YamlDocument::Parse(text);
    return document ? ReadDocument(*document) : std::unexpected(document.error());
  }

  // Earlier versions read JSON files with the YAML parser, and what they loaded must still load.
  Contents ReadJson(std::string_view text) const {
    const auto document = ParseJsonDocument(text);
    if (document) return ReadDocument(*document);
    const JsonError& error = document.error();
    if (!error.is_syntax) return std::unexpected(error.message);
    Contents contents = ReadYaml(text);
    if (!contents) {
      const bool is_yaml_list = config::TrimLine(text).starts_with('-');
      return std::unexpected(is_yaml_list ? contents.error() : error.message);
    }
    contents->warnings.insert(contents->warnings.begin(),
                              fmt::format("{}: {}. The file was read as YAML instead. Correct it, "
                                          "or give it the extension .yaml.",
                                          path_, error.message));
    return contents;
  }

 private:
  Contents ReadDocument(const YamlDocument& document) const {
    FileContents contents;
    if (document.empty() || document.root().IsNull()) return contents;
    if (auto read = ReadUsers(document.root(), contents); !read)
      return std::unexpected(std::move(read).error());
    if (contents.warnings.size() > kMostWarnings) {
      contents.warnings.resize(kMostWarnings);
      contents.warnings.push_back(fmt::format("{}: further warnings are not shown.", path_));
    }
    return contents;
  }

  Outcome ReadUsers(const Node& root, FileContents& contents) const {
    if (root.kind() != Node::Kind::kList) return Wrong(root, "a list of users is expected");
    std::set<std::string> names;
    size_t rule_bytes = 0;
    for (const Node& node : root.items()) {
      UserRecord record;
      if (auto read = ReadRecord(node, record); !read) return read;
      if (!names.insert(record.name).second)
        return Wrong(node, fmt::format("Duplicate user '{}' found", record.name));
      auto rules = RulesOf(record, table_, adds_);
      if (!rules) return Wrong(node, fmt::format("user '{}': {}", record.name, rules.error()));
      for (const std::string& rule : *rules) rule_bytes += rule.size() + 1;
      if (rule_bytes > kMostRuleBytes) {
        return Wrong(node,
                     fmt::format("the users have more than {} MiB of rules", kMostRuleBytes >> 20));
      }
      const std::string place = fmt::format("{}: line {}", path_, node.line());
      contents.entries.push_back({record.name, *std::move(rules), place});
      if (contents.warnings.size() > kMostWarnings) continue;
      for (const std::string& surprise : SurprisesOf(record, table_, adds_))
        contents.warnings.push_back(fmt::format("{}: user '{}' {}.", place, record.name, surprise));
    }
    return {};
  }

  const commands::CommandTable& table_;
  std::string_view path_;
  bool adds_;
};

}  // namespace

std::expected<std::vector<UserEntry>, std::string> ParseUserRecords(
    const commands::CommandTable& table, std::string_view text, std::string_view path,
    LoadMode mode, std::vector<std::string>& warnings) {
  const RecordReader reader(table, path, mode);
  auto contents = EndsWithWord(path, ".json") ? reader.ReadJson(text) : reader.ReadYaml(text);
  if (!contents) return std::unexpected(fmt::format("{}: {}", path, contents.error()));
  warnings.insert(warnings.end(), contents->warnings.begin(), contents->warnings.end());
  return std::move(contents->entries);
}

namespace {

struct Character {
  char32_t code = 0;
  size_t bytes = 0;  // 0: it is not UTF-8
};

Character FirstCharacter(std::string_view text) {
  const auto byte = [text](size_t i) { return static_cast<unsigned char>(text[i]); };
  const size_t bytes = byte(0) < 0x80       ? 1
                       : byte(0) >> 5 == 6  ? 2
                       : byte(0) >> 4 == 14 ? 3
                       : byte(0) >> 3 == 30 ? 4
                                            : 0;
  if (bytes == 0 || bytes > text.size()) return {};
  char32_t code = bytes == 1 ? byte(0) : byte(0) & (0x7fU >> bytes);
  for (size_t i = 1; i < bytes; ++i) {
    if (byte(i) >> 6 != 2) return {};
    code = code << 6 | (byte(i) & 0x3fU);
  }
  constexpr char32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  if (code < kSmallest[bytes] || surrogate || code > 0x10ffff) return {};
  return {code, bytes};
}

// What YAML does not take as it is, or reads as the end of a line.
bool NeedsEscape(char32_t code) {
  constexpr char32_t kByteOrderMark = 0xfeff;
  return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x2028 || code == 0x2029 ||
         code == kByteOrderMark || code == 0xfffe || code == 0xffff;
}

// In double quotes, as both JSON and YAML read them. Nothing: it is not UTF-8, which neither can
// hold.
std::optional<std::string> QuoteJson(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    if (character.bytes == 0) return std::nullopt;
    if (text[0] == '"' || text[0] == '\\') quoted += '\\';
    if (NeedsEscape(character.code)) {
      quoted += fmt::format("\\u{:04x}", static_cast<uint32_t>(character.code));
    } else {
      quoted += text.substr(0, character.bytes);
    }
    text.remove_prefix(character.bytes);
  }
  return quoted + '"';
}

}  // namespace

std::expected<std::string, std::string> WriteUserRecords(std::span<const Users::UserRef> users,
                                                         bool as_json) {
  std::string text;
  for (const Users::UserRef& user : users) {
    const auto name = QuoteJson(user->name());
    const auto rules = QuoteJson(user->Rules(RuleText::kToReadBack));
    if (!name || !rules || user->name().empty()) {
      return std::unexpected(
          fmt::format("user {} cannot be saved as YAML or JSON: its name is empty, or its name or "
                      "a rule is not UTF-8",
                      config::QuoteArgument(user->name())));
    }
    if (as_json) {
      text += fmt::format("{}  {{\"Username\": {}, \"Rules\": {}}}", text.empty() ? "" : ",\n",
                          *name, *rules);
    } else {
      text += fmt::format("- Username: {}\n  Rules: {}\n", *name, *rules);
    }
  }
  return as_json ? "[\n" + text + "\n]\n" : text;
}

}  // namespace holdfast::acl
