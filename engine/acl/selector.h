// An ACL selector is a set of permissions for commands, keys and channels. A user has one or more,
// and a command runs if a single selector allows all of it.
//
// One thread builds it from the rules of ACL SETUSER. It is then part of an immutable User, which
// any thread may read. It keeps the command rules as they were given, for ACL LIST.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/ordered_map.h"
#include "engine/acl/request.h"
#include "engine/acl/rule_error.h"
#include "engine/commands/spec/command_table.h"

namespace holdfast::acl {

// Redis shows the pattern "%RW~*" as "~*", the right to all keys, behind which no other may stand.
enum class RuleText : uint8_t { kAsShown, kToReadBack };

class Selector {
 public:
  // May do nothing but, if so, use all channels.
  Selector(const commands::CommandTable& table, bool all_channels);

  // "+get", "-@admin", "~keys:*", "&news", "allkeys", ...
  RuleError Apply(std::string_view rule);
  // Commands have come or gone: its rules count for those that there are now. One that names a
  // command that is gone stays, and counts again if that comes back.
  void FollowCommands();

  Verdict Check(Request& request) const;
  bool MayDoAll() const { return all_commands_ && all_keys_ && all_channels_; }
  // Whether it may read whatever key there is: for who finds keys by their names' pattern.
  bool MayReadAnyKey() const;
  bool AllowsKey(std::string_view key, uint16_t key_flags) const;
  // A pattern (PSUBSCRIBE) is allowed if it is given in just these characters.
  bool AllowsChannel(std::string_view channel, bool is_pattern) const;

  std::string CommandRules() const;                                // "-@all +get"
  std::string KeyRules(RuleText form = RuleText::kAsShown) const;  // "~a* %R~b*"
  std::string ChannelRules() const;                                // "&news"
  std::string Text(RuleText form = RuleText::kAsShown) const;      // all

 private:
  enum Use : uint8_t { kRead = 1, kWrite = 2 };

  static uint8_t UsesOf(uint16_t key_flags);
  bool ApplyWord(std::string_view word);
  RuleError AddKeys(std::string_view rule);
  RuleError AddChannel(std::string_view rule);
  RuleError ChangeCommand(std::string_view rule);
  RuleError AllowPart(std::string_view name, size_t bar);
  RuleError NoteAbsent(std::string_view name, bool allow);
  RuleError ChangeCategory(std::string_view rule);
  void SetAllCommands(bool allow);
  void Allow(const commands::CommandEntry& entry, bool allow);
  void SetBit(const commands::CommandEntry& entry, bool allow);
  // One that came after the rules were made is as all those to come.
  bool Bit(const commands::CommandEntry& entry) const {
    return entry.index < commands_.size() ? commands_[entry.index] : later_commands_;
  }
  void NoteRule(std::string_view name, bool allow);
  bool AllowsCommand(const Request& request) const;

  const commands::CommandTable* table_;
  bool all_commands_ = false;
  bool later_commands_ = false;  // those that a later version or a module brings
  bool all_keys_ = false;
  bool all_channels_;
  std::vector<bool> commands_;  // by CommandEntry::index
  // The allowed first arguments ("+select|0") in lower case, by the same index.
  std::map<uint16_t, std::set<std::string>> first_args_;
  OrderedMap<bool> command_rules_;  // whether each name is allowed; since +@all or -@all
  OrderedMap<uint8_t> keys_;        // the uses of each pattern
  OrderedMap<> channels_;
};

}  // namespace holdfast::acl
