// Translates a record of a user file (engine/acl/user_records.h) into rules of ACL SETUSER. Any
// thread may call these pure functions.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "engine/commands/spec/command_table.h"

namespace holdfast::acl {

struct UserRecord {
  // Nothing: the record does not say. An empty list says something: it includes, or excludes, none.
  using Flag = std::optional<bool>;
  using List = std::optional<std::vector<std::string>>;

  std::string name;
  Flag enabled;
  Flag no_password;
  Flag no_keys;
  std::vector<std::string> passwords;  // as rules: ">secret", "#hash"
  List categories;
  List excluded_categories;
  List commands;
  List excluded_commands;
  List read_keys;
  List write_keys;
  List channels;
  List excluded_channels;
  List rules;  // instead of the lists; the flags outweigh them
};

// `adds`: the rules are for a user that has some; what the record does not say stays as it is.
// Otherwise a record is refused if an omitted list would undo its limits on keys or channels.
std::expected<std::vector<std::string>, std::string> RulesOf(const UserRecord& record,
                                                             const commands::CommandTable& table,
                                                             bool adds);

// Describes where the record gives other permissions than it seems to. Each text continues a
// sentence whose subject is the user.
std::vector<std::string> SurprisesOf(const UserRecord& record, const commands::CommandTable& table,
                                     bool adds);

}  // namespace holdfast::acl
