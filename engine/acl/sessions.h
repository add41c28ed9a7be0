// Tracks a session's user, whether it has logged in, and which commands it may run now. The thread
// that runs the session's commands calls these functions.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/request.h"
#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "engine/session/session.h"
#include "holdfast/clock.h"

namespace holdfast::acl {

// Returns false if the session may act as the default user without logging in.
inline bool MustLogIn(const commands::Session& session, const Users& users) {
  return session.certificate_names.has_value() || users.LoginNeeded();
}

// Gives a client that has just connected, or sent RESET, its first user. That is the first enabled
// user that its certificate names, or else the default user, who is logged in unless MustLogIn. (A
// session that never began or logged in is that of the embedding program, and may do everything.)
void Begin(commands::Session& session, const Users& users);
// Returns whether the password lets a client log in as `user`. If the client's certificate decides
// its user, it cannot become another user that has nopass, such as the open default user.
bool AcceptsLogin(const Users& users, const User& user, std::string_view password,
                  const std::optional<std::vector<std::string>>& certificate_names);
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
