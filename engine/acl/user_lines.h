// Reads and writes Redis's format of a user file, with one "user NAME RULES" per line. Unlike in
// Redis, the file may have comments. Any thread may call these pure functions.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"

namespace holdfast::acl {

// `path` is shown in errors, which name the wrong lines in Redis's words, in up to 16 KiB.
std::expected<std::vector<UserEntry>, std::string> ParseUserLines(const Users& users,
                                                                  std::string_view text,
                                                                  std::string_view path);
std::string WriteUserLines(std::span<const Users::UserRef> users);

}  // namespace holdfast::acl
