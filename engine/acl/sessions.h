// Tracks a session's user, whether it has logged in, and which commands it may run now. The thread
// that runs the session's commands calls these functions.
#pragma once

#include <span>
#include <string_view>

#include "engine/acl/request.h"
#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "engine/session/session.h"
#include "holdfast/clock.h"

namespace holdfast::acl {

// A client's that has just come, or sent RESET: the default user, logged in if that takes no
// password. (One that never began or logged in is the program's that embeds the store, and may do
// everything.)
void Begin(commands::Session& session, const Users& users);
// False: wrong name or password, or the user is disabled. The session stays what it was.
bool LogIn(commands::Session& session, const Users& users, std::string_view name,
           std::string_view password);

// Who shows a certificate that names an enabled user needs no password of it.
bool LogInByCertificate(commands::Session& session, const Users& users, std::string_view name);

// Whether the session's user may do everything, as most may: nothing else has to be asked.
inline bool IsFree(const commands::Session& session, const Users& users) {
  return session.free_as_of == users.generation();
}

// For all others, before Check: takes the user as it is now. False: the session has to log in.
// One whose user was deleted is closed after the reply.
bool Refresh(commands::Session& session, const Users& users);
Verdict Check(const commands::Session& session, const commands::CommandEntry& entry,
              std::span<const std::string_view> args);
// Of a command that may run already, after others may have changed the users.
bool StillMay(commands::Session& session, const Users& users, const commands::CommandEntry& entry,
              std::span<const std::string_view> args);
// For a command that finds keys while it runs: whether it may read whatever it finds.
bool MayReadAnyKey(const commands::Session& session, const commands::CommandEntry& entry,
                   std::span<const std::string_view> args);

// For ACL LOG and INFO. Fills in what the log has besides.
void NoteDenial(commands::Session& session, Users& users, const config::Config& config,
                Clock& clock, Denial denial);

// "User alice has no permissions to run the 'get' command"; `names_it`: keys and channels are
// named, for who may know of them.
std::string RefusalText(const Verdict& verdict, std::string_view user,
                        const commands::CommandEntry& entry, std::span<const std::string_view> args,
                        bool names_it);

}  // namespace holdfast::acl
