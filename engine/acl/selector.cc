#include "engine/acl/selector.h"

#include <algorithm>
#include <utility>

#include "engine/acl/words.h"
#include "engine/commands/command_names.h"
#include "engine/commands/spec/absent_commands.h"
#include "holdfast/glob.h"

namespace holdfast::acl {

using commands::CommandEntry;

Selector::Selector(const commands::CommandTable& table, bool all_channels)
    : table_(&table), all_channels_(all_channels), commands_(table.entry_count()) {}

RuleError Selector::Apply(std::string_view rule) {
  const std::string_view word = UntilNul(rule);
  if (ApplyWord(word)) return RuleError::kNone;
  if (word.empty()) return RuleError::kSyntax;
  if (word[0] == '~' || word[0] == '%') return AddKeys(rule);
  if (word[0] == '&') return AddChannel(rule);
  if (word[0] != '+' && word[0] != '-') return RuleError::kSyntax;
  return word.size() > 1 && word[1] == '@' ? ChangeCategory(word) : ChangeCommand(word);
}

// Rules that are the same for everybody. False: it is none of them.
bool Selector::ApplyWord(std::string_view word) {
  if (EqualIgnoringCase(word, "allkeys") || word == "~*") {
    all_keys_ = true;
    keys_.clear();
  } else if (EqualIgnoringCase(word, "resetkeys")) {
    all_keys_ = false;
    keys_.clear();
  } else if (EqualIgnoringCase(word, "allchannels") || word == "&*") {
    all_channels_ = true;
    channels_.clear();
  } else if (EqualIgnoringCase(word, "resetchannels")) {
    all_channels_ = false;
    channels_.clear();
  } else if (EqualIgnoringCase(word, "allcommands") || EqualIgnoringCase(word, "+@all")) {
    SetAllCommands(true);
  } else if (EqualIgnoringCase(word, "nocommands") || EqualIgnoringCase(word, "-@all")) {
    SetAllCommands(false);
  } else {
    // Valkey 9.1.0 saves every user with this rule. Here, each user may use all databases anyway.
    return EqualIgnoringCase(word, "alldbs");
  }
  return true;
}

void Selector::SetAllCommands(bool allow) {
  commands_.assign(table_->entry_count(), allow);
  all_commands_ = later_commands_ = allow;
  command_rules_.clear();
  first_args_.clear();
}

void Selector::FollowCommands() {
  const OrderedMap<bool> rules = std::exchange(command_rules_, {});
  SetAllCommands(later_commands_);
  for (const auto& [name, allow] : rules.InOrder()) {
    if (Apply((allow ? '+' : '-') + std::string(name)) != RuleError::kNone) NoteRule(name, allow);
  }
}

// "~pattern", "%R~pattern", "%W~pattern", "%RW~pattern"
RuleError Selector::AddKeys(std::string_view rule) {
  if (all_keys_) return RuleError::kKeysAfterAll;
  uint8_t uses = rule[0] == '~' ? kRead | kWrite : 0;
  size_t at = 1;
  for (bool in_uses = uses == 0; in_uses && at < rule.size(); ++at) {
    const char c = LowerCase(rule[at]);
    if (c == 'r' && (uses & kRead) == 0) {
      uses |= kRead;
    } else if (c == 'w' && (uses & kWrite) == 0) {
      uses |= kWrite;
    } else if (c == '~' && uses != 0) {
      in_uses = false;
    } else {
      return RuleError::kSyntax;
    }
  }
  const std::string_view pattern = rule.substr(at);
  if (uses == 0 || HasSpaces(pattern)) return RuleError::kSyntax;
  keys_.Add(pattern) |= uses;
  return RuleError::kNone;
}

RuleError Selector::AddChannel(std::string_view rule) {
  if (all_channels_) return RuleError::kChannelsAfterAll;
  const std::string_view pattern = rule.substr(1);
  if (HasSpaces(pattern)) return RuleError::kSyntax;
  channels_.Add(pattern);
  return RuleError::kNone;
}

// "+get", "-client|kill", "+select|0"
RuleError Selector::ChangeCommand(std::string_view rule) {
  const bool allow = rule[0] == '+';
  const std::string_view name = rule.substr(1);
  if (const size_t bar = name.rfind('|'); allow && bar != std::string_view::npos)
    return AllowPart(name, bar);
  const CommandEntry* entry = table_->FindOriginal(name);
  if (entry == nullptr) return NoteAbsent(name, allow);
  Allow(*entry, allow);
  NoteRule(entry->spec->name, allow);
  return RuleError::kNone;
}

RuleError Selector::NoteAbsent(std::string_view name, bool allow) {
  if (!commands::MayBeAbsentFromTable(name)) return RuleError::kUnknownCommand;
  // In a file, the text after a space or a line break would be read as other rules or users.
  if (HasSpaces(name)) return RuleError::kSyntax;
  NoteRule(name, allow);
  return RuleError::kNone;
}

// A subcommand, or a command with that first argument alone.
RuleError Selector::AllowPart(std::string_view name, size_t bar) {
  const std::string_view part = name.substr(bar + 1);
  const CommandEntry* entry = table_->FindOriginal(name.substr(0, bar));
  if (entry == nullptr) return NoteAbsent(name, true);
  if (entry->parent != nullptr) return RuleError::kFirstArgumentOfSubcommand;
  if (part.empty() || HasSpaces(part)) return RuleError::kSyntax;
  if (!entry->subcommands.empty()) {
    const CommandEntry* subcommand = table_->FindOriginal(name);
    if (subcommand == nullptr) return NoteAbsent(name, true);
    Allow(*subcommand, true);
  } else {
    first_args_[entry->index].insert(InLowerCase(part));
  }
  NoteRule(name, true);
  return RuleError::kNone;
}

RuleError Selector::ChangeCategory(std::string_view rule) {
  const bool allow = rule[0] == '+';
  const uint32_t category = commands::AclByName(rule.substr(2));
  if (category == 0 && !commands::IsAbsentCategory(rule.substr(2)))
    return RuleError::kUnknownCommand;
  NoteRule(rule.substr(1), allow);
  for (const CommandEntry* entry : table_->entries()) {
    if ((entry->acl & category) != 0) Allow(*entry, allow);
  }
  return RuleError::kNone;
}

// A container stands for all its subcommands.
void Selector::Allow(const CommandEntry& entry, bool allow) {
  SetBit(entry, allow);
  first_args_.erase(entry.index);
  for (const CommandEntry* subcommand : entry.subcommands) SetBit(*subcommand, allow);
}

void Selector::SetBit(const CommandEntry& entry, bool allow) {
  if (entry.index >= commands_.size()) commands_.resize(size_t{entry.index} + 1, later_commands_);
  commands_[entry.index] = allow;
  all_commands_ &= allow;
}

// The newest rule of a command or category replaces older ones of it and of its subcommands.
void Selector::NoteRule(std::string_view name, bool allow) {
  const std::string lower = InLowerCase(name);
  command_rules_.Remove(lower);
  command_rules_.RemoveWithPrefix(lower + '|');
  command_rules_.Add(lower) = allow;
}

Verdict Selector::Check(Request& request) const {
  if (!AllowsCommand(request)) return {Denied::kCommand, 0};
  const std::span<const std::string_view> args = request.args();
  const commands::CommandSpec& spec = *request.entry().spec;
  if (!all_keys_ && !spec.keys.empty()) {
    for (const commands::KeyPosition& key : request.Keys()) {
      if (!AllowsKey(args[key.argument], key.flags)) return {Denied::kKey, key.argument};
    }
  }
  if (all_channels_ || spec.channels.first == 0) return {};
  const size_t end = spec.channels.all ? args.size() : size_t{spec.channels.first} + 1;
  for (size_t i = spec.channels.first; i < std::min(end, args.size()); ++i) {
    if (!AllowsChannel(args[i], spec.channels.patterns)) return {Denied::kChannel, i};
  }
  return {};
}

bool Selector::AllowsCommand(const Request& request) const {
  const CommandEntry& entry = request.entry();
  if (all_commands_ || entry.Has(commands::kNoAuth) || Bit(entry)) return true;
  const auto allowed = first_args_.find(entry.index);
  if (allowed == first_args_.end() || request.args().size() < 2) return false;
  return std::ranges::any_of(allowed->second, [&](const std::string& first) {
    return EqualIgnoringCase(first, UntilNul(request.args()[1]));
  });
}

uint8_t Selector::UsesOf(uint16_t key_flags) {
  constexpr uint16_t kWrites = commands::kKeyInsert | commands::kKeyDelete | commands::kKeyUpdate;
  return static_cast<uint8_t>(((key_flags & commands::kKeyAccess) != 0 ? kRead : 0) |
                              ((key_flags & kWrites) != 0 ? kWrite : 0));
}

bool Selector::AllowsKey(std::string_view key, uint16_t key_flags) const {
  if (all_keys_) return true;
  const uint8_t uses = UsesOf(key_flags);
  return keys_.Any([&](const std::string& pattern, uint8_t allowed) {
    return (allowed & uses) == uses && GlobMatch(pattern, key);
  });
}

bool Selector::MayReadAnyKey() const {
  return all_keys_ || keys_.Any([](const std::string& pattern, uint8_t allowed) {
    return (allowed & kRead) != 0 && pattern == "*";
  });
}

bool Selector::AllowsChannel(std::string_view channel, bool is_pattern) const {
  return all_channels_ || channels_.Any([&](const std::string& allowed, auto) {
    return is_pattern ? allowed == channel : GlobMatch(allowed, channel);
  });
}

std::string Selector::CommandRules() const {
  std::string text = later_commands_ ? "+@all" : "-@all";
  for (const auto& [name, allow] : command_rules_.InOrder())
    text.append(allow ? " +" : " -").append(name);
  return text;
}

std::string Selector::KeyRules(RuleText form) const {
  if (all_keys_) return "~*";
  const char* both = form == RuleText::kToReadBack ? "%RW~" : "~";
  std::string text;
  for (const auto& [pattern, uses] : keys_.InOrder()) {
    if (!text.empty()) text += ' ';
    text += uses == kRead ? "%R~" : uses == kWrite ? "%W~" : pattern == "*" ? both : "~";
    text += pattern;
  }
  return text;
}

std::string Selector::ChannelRules() const {
  if (all_channels_) return "&*";
  std::string text;
  for (const auto& channel : channels_.InOrder()) {
    if (!text.empty()) text += ' ';
    text.append("&").append(channel.first);
  }
  return text;
}

std::string Selector::Text(RuleText form) const {
  std::string text = KeyRules(form);
  if (!text.empty()) text += ' ';
  if (!all_channels_) text += "resetchannels ";
  if (const std::string channels = ChannelRules(); !channels.empty()) text += channels + ' ';
  return text + CommandRules();
}

}  // namespace holdfast::acl
