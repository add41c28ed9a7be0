#include "engine/acl/record_rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <set>
#include <string_view>

#include "engine/acl/user.h"
#include "engine/commands/command_names.h"
#include "engine/commands/spec/absent_commands.h"
#include "holdfast/text.h"

namespace holdfast::acl {
namespace {

using commands::CommandEntry;
using commands::MayBeAbsentFromTable;
using List = UserRecord::List;
using Rules = std::vector<std::string>;

// "*", or the word for it.
bool HasAll(const List& list, std::string_view word) {
  return list && std::ranges::any_of(*list, [word](const std::string& text) {
           return text == "*" || EqualIgnoringCase(text, word);
         });
}

// Only a list that is left out stands for everything.
bool AllIncluded(const List& list, std::string_view word) { return !list || HasAll(list, word); }

using NameSet = std::set<std::string, std::less<>>;

NameSet LowerCaseNames(const List& list) {
  NameSet names;
  for (const std::string& name : list.value_or(Rules())) names.insert(InLowerCase(name));
  return names;
}

uint32_t CategoryBits(const List& list) {
  uint32_t bits = 0;
  for (const std::string& name : list.value_or(Rules())) bits |= commands::AclByName(name);
  return bits;
}

// Which commands a record allows: those whose categories are all included and none excluded, and
// that are included and not excluded themselves; a container's name stands for its subcommands.
class CommandChoice {
 public:
  explicit CommandChoice(const UserRecord& record)
      : categories_(CategoryBits(record.categories)),
        excluded_categories_(CategoryBits(record.excluded_categories)),
        commands_(LowerCaseNames(record.commands)),
        excluded_commands_(LowerCaseNames(record.excluded_commands)),
        all_categories_(AllIncluded(record.categories, "allcategories")),
        all_commands_(AllIncluded(record.commands, "allcommands")),
        none_(HasAll(record.excluded_categories, "allcategories") ||
              HasAll(record.excluded_commands, "allcommands")) {}

  bool all_included() const { return all_categories_ && all_commands_ && !none_; }
  bool none() const { return none_; }
  bool Allows(const CommandEntry& entry) const {
    if (!all_categories_ && (categories_ == 0 || (entry.acl & ~categories_) != 0)) return false;
    if ((entry.acl & excluded_categories_) != 0) return false;
    return (all_commands_ || Names(commands_, entry)) && !Names(excluded_commands_, entry);
  }

 private:
  static bool Names(const NameSet& names, const CommandEntry& entry) {
    return names.contains(entry.spec->name) ||
           (entry.parent != nullptr && names.contains(entry.parent->spec->name));
  }

  uint32_t categories_;
  uint32_t excluded_categories_;
  NameSet commands_;
  NameSet excluded_commands_;
  bool all_categories_;
  bool all_commands_;
  bool none_;
};

// A name that stands for nothing here would be passed over in silence otherwise.
std::string UnknownName(const UserRecord& record, const commands::CommandTable& table) {
  for (const List* list : {&record.categories, &record.excluded_categories}) {
    for (const std::string& name : list->value_or(Rules())) {
      if (name != "*" && !EqualIgnoringCase(name, "allcategories") &&
          commands::AclByName(name) == 0)
        return "category '" + name + "'";
    }
  }
  for (const List* list : {&record.commands, &record.excluded_commands}) {
    for (const std::string& name : list->value_or(Rules())) {
      if (name != "*" && !EqualIgnoringCase(name, "allcommands") &&
          table.FindOriginal(name) == nullptr && !MayBeAbsentFromTable(name))
        return "command '" + name + "'";
    }
  }
  return {};
}

void AddCommand(const CommandEntry& entry, const CommandChoice& choice, Rules& rules) {
  if (entry.subcommands.empty()) {
    if (choice.Allows(entry)) rules.push_back('+' + std::string(entry.spec->name));
    return;
  }
  // Without a subcommand COMMAND runs, too: the rule for that covers all of them.
  const bool itself = entry.spec->handler != nullptr && choice.Allows(entry);
  if (itself) rules.push_back('+' + std::string(entry.spec->name));
  for (const CommandEntry* subcommand : entry.subcommands) {
    if (choice.Allows(*subcommand) != itself)
      rules.push_back((itself ? '-' : '+') + std::string(subcommand->spec->name));
  }
}

// Which categories such a command is in is not known here: where those are chosen it is left out.
void AddAbsentCommands(const UserRecord& record, const commands::CommandTable& table,
                       Rules& rules) {
  if (record.categories || record.excluded_categories) return;
  const NameSet excluded = LowerCaseNames(record.excluded_commands);
  for (const std::string& name : record.commands.value_or(Rules())) {
    const bool is_absent = MayBeAbsentFromTable(name) && table.FindOriginal(name) == nullptr;
    if (is_absent && !excluded.contains(InLowerCase(name))) rules.push_back('+' + name);
  }
}

void AddCommands(const UserRecord& record, const commands::CommandTable& table, bool adds,
                 Rules& rules) {
  const bool says_nothing = !record.categories && !record.excluded_categories && !record.commands &&
                            !record.excluded_commands;
  if (adds && says_nothing) return;
  const CommandChoice choice(record);
  if (choice.all_included()) {
    if (!adds || record.categories || record.commands) rules.emplace_back("+@all");
    for (const std::string& name : record.excluded_categories.value_or(Rules()))
      rules.push_back("-@" + name);
    for (const std::string& name : record.excluded_commands.value_or(Rules()))
      rules.push_back('-' + name);
  } else {
    if (!adds || choice.none()) rules.emplace_back("-@all");
    for (const CommandEntry* entry : table.entries()) {
      if (entry->parent == nullptr && !choice.none()) AddCommand(*entry, choice, rules);
    }
    if (!choice.none()) AddAbsentCommands(record, table, rules);
  }
  for (const char* always : {"+ping", "+echo"}) rules.emplace_back(always);
}

void AddKeys(const UserRecord& record, bool adds, Rules& rules) {
  if (record.no_keys.value_or(false)) return rules.emplace_back("resetkeys"), void();
  const auto all = [&](const List& list) { return list ? HasAll(list, "allkeys") : !adds; };
  const auto add = [&](const List& list, const char* prefix) {
    if (all(list)) return rules.push_back(prefix + std::string("*"));
    for (const std::string& pattern : list.value_or(Rules())) rules.push_back(prefix + pattern);
  };
  if (all(record.read_keys) && all(record.write_keys)) return rules.push_back("~*");
  add(record.read_keys, "%R~");
  add(record.write_keys, "%W~");
}

bool AddChannels(const UserRecord& record, bool adds, Rules& rules) {
  const bool none = HasAll(record.excluded_channels, "allchannels");
  if (none || !adds) rules.emplace_back("resetchannels");
  if (none) return true;
  if (record.excluded_channels && !record.excluded_channels->empty()) return false;
  if (!record.channels && adds) return true;
  if (AllIncluded(record.channels, "allchannels")) {
    rules.emplace_back("&*");
  } else {
    for (const std::string& pattern : *record.channels) rules.push_back('&' + pattern);
  }
  return true;
}

// No rule ends "nopass" and leaves the passwords: one that comes and goes does.
void AddNoPassword(bool no_password, Rules& rules) {
  if (no_password) return rules.emplace_back("nopass"), void();
  const std::string hash(64, '0');
  rules.push_back('#' + hash);
  rules.push_back('!' + hash);
}

template <typename Predicate>
bool AllowsAny(const UserRecord& record, const commands::CommandTable& table,
               const Predicate& matches) {
  const CommandChoice choice(record);
  return !choice.none() && std::ranges::any_of(table.entries(), [&](const CommandEntry* entry) {
    const bool runs = entry->subcommands.empty() || entry->spec->handler != nullptr;
    return runs && matches(*entry) && choice.Allows(*entry);
  });
}

// Whether the lists allow a command of one of the categories in `bits`.
bool AllowsAnyOf(const UserRecord& record, const commands::CommandTable& table, uint32_t bits) {
  return AllowsAny(record, table,
                   [bits](const CommandEntry& entry) { return (entry.acl & bits) != 0; });
}

// Whether limits on keys and channels are worth nothing against the command.
bool EscapesLimits(const CommandEntry& entry) {
  const std::string_view name = entry.spec->name;
  return (entry.acl & commands::AclByName("admin")) != 0 || name == "flushall" ||
         name == "flushdb" || name == "swapdb";
}

// An omitted list allows everything, which would undo the limits that the record's other lists
// set. This describes each such list, and the result is empty if there is none.
std::string DangerousOmissions(const UserRecord& record, const commands::CommandTable& table) {
  const bool has_no_keys = record.no_keys.value_or(false);
  const bool limits_reads = has_no_keys || !AllIncluded(record.read_keys, "allkeys");
  const bool limits_writes = has_no_keys || !AllIncluded(record.write_keys, "allkeys");
  const bool limits_channels = !AllIncluded(record.channels, "allchannels") ||
                               HasAll(record.excluded_channels, "allchannels");
  const bool names_keys = has_no_keys || record.read_keys || record.write_keys;
  const bool names_commands = record.categories || record.commands;
  const auto allows = [&](std::string_view category) {
    return AllowsAnyOf(record, table, commands::AclByName(category));
  };
  const bool writes_all = !has_no_keys && record.read_keys && !record.write_keys && allows("write");
  std::string text;
  const auto add = [&text](std::string_view omission) {
    text.append(text.empty() ? "" : ". Also, ").append(omission);
  };
  if (writes_all)
    add("it could write and delete every key. Add 'IncludedWriteKeys: []', or list its keys there");
  if (!has_no_keys && !record.read_keys && limits_writes && allows("read"))
    add("it could read every key. Add 'IncludedReadKeys: []', or list its keys there");
  if (limits_channels && !names_keys && !names_commands && (allows("read") || allows("write"))) {
    add("it could use every key. Add 'NoKeys: true', or list its keys in IncludedReadKeys and "
        "IncludedWriteKeys");
  }
  if ((limits_reads || limits_writes || limits_channels || writes_all) && !names_commands &&
      AllowsAny(record, table, EscapesLimits)) {
    add(fmt::format(
        "it could run commands such as ACL SETUSER or FLUSHALL, which ignore limits on keys and "
        "channels. Add {}, or 'IncludedCategories: [\"*\"]' to allow them",
        record.excluded_categories ? "dangerous to ExcludedCategories"
                                   : "'ExcludedCategories: [dangerous]'"));
  }
  return text;
}

bool HasNoLists(const UserRecord& record) {
  return !record.categories && !record.excluded_categories && !record.commands &&
         !record.excluded_commands && !record.read_keys && !record.write_keys &&
         !record.no_keys.value_or(false);
}

void NoteRulePrefixes(const List& patterns, std::initializer_list<std::string_view> prefixes,
                      std::vector<std::string>& surprises) {
  for (const std::string& pattern : patterns.value_or(Rules())) {
    for (const std::string_view prefix : prefixes) {
      if (!pattern.starts_with(prefix)) continue;
      surprises.push_back(
          fmt::format("has the pattern '{0}', which matches only names that begin with '{1}'. In a "
                      "list, write patterns without '{1}'",
                      pattern, prefix));
      return;
    }
  }
}

}  // namespace

std::vector<std::string> SurprisesOf(const UserRecord& record, const commands::CommandTable& table,
                                     bool adds) {
  std::vector<std::string> surprises;
  if (record.rules) return surprises;
  if (!adds && HasNoLists(record)) {
    surprises.emplace_back(
        "may run every command on every key, because it has neither Rules nor a list of commands "
        "or keys. If this is intended, write IncludedCategories: [\"*\"]");
  }
  if (CategoryBits(record.categories) != 0 && !AllowsAnyOf(record, table, UINT32_MAX)) {
    surprises.emplace_back(
        "gets no command from its lists except PING and ECHO. A command is allowed only if all of "
        "its categories are included; for example, GET needs read, string and fast");
  }
  for (const List* keys : {&record.read_keys, &record.write_keys})
    NoteRulePrefixes(*keys, {"~", "%R~", "%W~", "%RW~"}, surprises);
  NoteRulePrefixes(record.channels, {"&"}, surprises);
  return surprises;
}

std::expected<Rules, std::string> RulesOf(const UserRecord& record,
                                          const commands::CommandTable& table, bool adds) {
  Rules rules;
  if (record.rules) {
    std::vector<std::string_view> words(record.rules->begin(), record.rules->end());
    auto joined = JoinSelectors(words);
    if (!joined) return std::unexpected("Unmatched parenthesis in selector definition");
    rules = *std::move(joined);
  } else {
    if (const std::string unknown = UnknownName(record, table); !unknown.empty())
      return std::unexpected("unknown " + unknown);
    AddCommands(record, table, adds, rules);
    AddKeys(record, adds, rules);
    if (!AddChannels(record, adds, rules))
      return std::unexpected(
          "individual channels cannot be excluded; list the allowed channels instead");
    if (const std::string omissions = adds ? "" : DangerousOmissions(record, table);
        !omissions.empty())
      return std::unexpected("an omitted list allows everything, so " + omissions);
  }
  if (record.enabled) rules.emplace_back(*record.enabled ? "on" : "off");
  if (record.no_password) AddNoPassword(*record.no_password, rules);
  rules.insert(rules.end(), record.passwords.begin(), record.passwords.end());
  return rules;
}

}  // namespace holdfast::acl
