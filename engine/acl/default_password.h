// Both `requirepass` and a file may define the default user's password. The parameter sets that
// password unless the aclfile defines the user; then the file takes precedence. These functions
// warn whenever the outcome is not what the operator is likely to expect.
//
// Any thread may call them. The logger may be null, and no warning contains a password.
#pragma once

#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::acl {

// Call this after the aclfile has been loaded. `login_was_needed` is the state before the load.
void WarnAfterLoad(const Users& users, const config::Config& config, bool login_was_needed,
                   Logger* logger);

// Call this after the `user` lines of the conf file have been loaded.
void WarnAfterConfUsers(const Users& users, const config::Config& config, Logger* logger);

// Returns the follower that applies CONFIG SET requirepass. `users` and `logger` must outlive it.
config::Config::Follower FollowRequirepass(Users& users, const config::Config& config,
                                           Logger* logger);

}  // namespace holdfast::acl
