// Checks whether a user that is written to a file would be the same user when the file is read.
// ACL SAVE and CONFIG REWRITE use them before they replace a file. Any thread may call them.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/acl/user.h"
#include "engine/acl/users.h"

namespace holdfast::acl {

// Whether `words`, applied to a new user, give exactly `user`.
bool MakesSameUser(const Users& users, const User& user, std::span<const std::string_view> words);

// Whether the user's rules give the same user after they were split at spaces. With quotes or
// parentheses in the patterns of a selector they may not, as in Redis.
bool ReadsBack(const Users& users, const User& user);

// The error for a user that would not be read back.
std::string WhyNotReadBack(const Users& users, const User& user);

// Describes the first rule that names a command which was added after the start, for example by
// MODULE LOAD. The next start would not know that command. Empty if there is no such rule.
std::string RuleOfLateCommand(const Users& users, std::span<const Users::UserRef> all);

}  // namespace holdfast::acl
