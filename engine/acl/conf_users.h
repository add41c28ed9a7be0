// Users as `user` lines of the conf file: a start loads them and CONFIG REWRITE writes them.
//
// Any thread may call these functions, one call at a time. After an error the users and the file
// are as before.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::acl {

// Loads the users of `directives`. An unknown command is an error like any other: a server that
// starts without its access rules is worse than one that does not start.
Users::Outcome LoadConfUsers(Users& users, const config::Directives& directives);

// Fails if a rule of `all` names a command that was added after the start, unless the conf file has
// gained a loadmodule line. The next start would refuse such a rule.
Users::Outcome CheckCommandsOfNextStart(const Users& users, const config::Config& config,
                                        FileSystem& files, std::span<const Users::UserRef> all);

// CONFIG REWRITE. It is refused if the next start would fail or would load other users. The
// error's message is the reply.
Status RewriteConfWithUsers(const Users& users, const config::Config& config, FileSystem& files);

}  // namespace holdfast::acl
