// Both `requirepass` and a file may define the default user's password. `requirepass` applies
// whenever the file would leave that user without a password. A password in the file takes
// precedence until CONFIG SET names the parameter.
//
// Any thread may call these functions. The logger may be null, and no warning contains a password.
#pragma once

#include <span>

#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::acl {

// Loads the entries of a file. The default user gets the password of `requirepass` in the same
// step, so that the server is not open even for a moment. That happens if the entries give it no
// password, or only those that CONFIG SET has replaced.
Users::Outcome LoadWithRequirepass(Users& users, std::span<UserEntry> entries, LoadMode mode);

// Warns if a file has given the default user other passwords than `requirepass`, or disabled it.
void WarnIfRequirepassIsOverridden(const Users& users, const config::Config& config,
                                   Logger* logger);

// Makes `requirepass` the only password of the default user, after CONFIG SET has named it.
// `is_shared` says that a cluster stores the users, so that a restart does not undo the change.
void ApplyRequirepass(Users& users, const config::Config& config, bool is_shared, Logger* logger);

}  // namespace holdfast::acl
