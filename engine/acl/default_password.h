// Both `requirepass` and a file may define the default user's password. A password in the file
// takes precedence until CONFIG SET names the parameter. These functions warn whenever the outcome
// is not what the operator is likely to expect.
//
// Any thread may call them. The logger may be null, and no warning contains a password.
#pragma once

#include <span>

#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::acl {

// ACL SAVE stores the default user even while there is no password. So if the entries of the
// aclfile would let everybody do everything although `requirepass` is set, this adds that password
// to them and returns true. Call it before the load, so that the server is not open even for a
// moment.
bool ProtectOpenDefaultUser(const Users& users, std::span<UserEntry> entries, LoadMode mode);

struct UserFileLoad {
  bool login_was_needed = false;  // This is the state before the load.
  bool added_password = false;    // This is the result of ProtectOpenDefaultUser.
};
// Call this after the aclfile has been loaded.
void WarnAfterLoad(const Users& users, const config::Config& config, UserFileLoad load,
                   Logger* logger);

// Call this after the `user` lines of the conf file have been loaded.
void WarnAfterConfUsers(const Users& users, const config::Config& config, Logger* logger);

// Makes `requirepass` the only password of the default user, after CONFIG SET has named it.
// `is_shared` says that a cluster stores the users, so that a restart does not undo the change.
void ApplyRequirepass(Users& users, const config::Config& config, bool is_shared, Logger* logger);

}  // namespace holdfast::acl
