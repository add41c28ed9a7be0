// Keeps a password from the environment out of the files that CONFIG REWRITE and ACL SAVE write.
// Its hash would still be valid after the secret has been replaced. The default user is therefore
// saved with a hash of zeros, which no password has, and a load puts `requirepass` in its place.
//
// Any thread may call these functions. They cannot fail.
#pragma once

#include <span>
#include <vector>

#include "engine/acl/users.h"
#include "engine/config/config.h"

namespace holdfast::acl {

// Returns the users as they are to be saved.
std::vector<Users::UserRef> WithoutEnvironmentPassword(std::vector<Users::UserRef> all,
                                                       const config::Config& config);

// Call this before the entries are loaded. Without `requirepass`, the zeros stay, so the default
// user is not left open.
void RestoreEnvironmentPassword(const Users& users, std::span<UserEntry> entries);

}  // namespace holdfast::acl
