// An ACL user has a name, passwords and permissions. One thread builds it rule by rule. Once it is
// in Users it is immutable and any thread may read it; a change creates a new object.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/ordered_map.h"
#include "engine/acl/request.h"
#include "engine/acl/rule_error.h"
#include "engine/acl/selector.h"
#include "engine/commands/spec/command_table.h"

namespace holdfast::acl {

inline constexpr std::string_view kDefaultUser = "default";

class User {
 public:
  // Disabled, without rights, but for all channels if `all_channels` (acl-pubsub-default), to which
  // the rule "reset" brings it back.
  User(std::string_view name, const commands::CommandTable& table, bool all_channels);
  // May do everything, without a password.
  static User Default(const commands::CommandTable& table);

  // One rule of ACL SETUSER. After an error the object may have changed: it is thrown away.
  RuleError Apply(std::string_view rule);
  void FollowCommands();  // see Selector
  // What a second list of rights repeats word for word allows nothing more.
  void DropRepeatedSelectors();
  void set_all_channels(bool all) { new_has_all_channels_ = all; }

  const std::string& name() const { return name_; }
  // Tells a user from a later one of the same name; given by Users.
  uint64_t id() const { return id_; }
  void set_id(uint64_t id) { id_ = id; }
  bool enabled() const { return enabled_; }
  bool needs_password() const { return !no_password_; }
  bool Accepts(std::string_view password) const;

  Verdict Check(const commands::CommandEntry& entry, std::span<const std::string_view> args) const;
  // Whether no command has to be checked.
  bool MayDoAll() const;
  // The same as Check, for a command that finds keys while it runs: it may read whatever it finds.
  bool MayReadAnyKey(const commands::CommandEntry& entry,
                     std::span<const std::string_view> args) const;
  bool AllowsChannel(std::string_view channel, bool is_pattern) const;

  // "on", "nopass", "sanitize-payload"
  std::vector<std::string_view> Flags() const;
  std::vector<std::string> password_hashes() const;  // in the order in which they were added
  // The first is the user's own; the others stand in parentheses.
  std::span<const Selector> selectors() const { return selectors_; }
  // "on nopass sanitize-payload ~* &* +@all": what ACL LIST shows behind the name, or what makes
  // the same user of a new one.
  std::string Rules(RuleText form = RuleText::kAsShown) const;

 private:
  bool ApplyWord(std::string_view word);
  RuleError AddPassword(std::string_view rule);
  RuleError RemovePassword(std::string_view rule);
  RuleError AddSelector(std::string_view rule);
  void Reset();

  std::string name_;
  uint64_t id_ = 0;
  const commands::CommandTable* table_;
  bool new_has_all_channels_;
  bool enabled_ = false;
  bool no_password_ = false;
  bool sanitize_payload_ = true;
  OrderedMap<> password_hashes_;
  std::vector<Selector> selectors_;
};

// Returns true if a client that could log in as `before` may be unable to log in as `now`.
bool RevokesLogin(const User& before, const User& now);

// Brings the parts of selectors together that were split at their spaces: "(~a*", "+get)". The
// error is the word with which the one begins that does not end.
std::expected<std::vector<std::string>, std::string_view> JoinSelectors(
    std::span<const std::string_view> words);

}  // namespace holdfast::acl
