// Passwords are stored and compared in Redis's form, a SHA-256 in 64 lower-case hexadecimal digits.
// Any thread may call these pure functions.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::acl {

std::string HashPassword(std::string_view password);
bool IsPasswordHash(std::string_view text);
// The time it takes does not tell where two hashes differ.
bool SameHash(std::string_view one, std::string_view other);

}  // namespace holdfast::acl
