// Closes connections whose user was deleted or may no longer use one of their subscriptions. The
// thread that runs the command calls these functions before it replies.
#pragma once

#include <functional>
#include <span>
#include <string>

#include "engine/acl/users.h"

namespace holdfast::commands {

struct CommandContext;
struct Session;

// Closes those that `concerned` says yes to, of whom it gets the user's name too; the session's own
// after the reply.
using Concerned = std::function<bool(const Session&, const std::string& user)>;
void CloseSessions(CommandContext& ctx, const Concerned& concerned);

// All users have been replaced, and Users::All had returned `before`. It closes the sessions whose
// user is gone or has lost one of their channels, and on request those whose login was revoked.
void CloseSessionsAfterLoad(CommandContext& ctx, std::span<const acl::Users::UserRef> before,
                            bool checks_logins);

// Whether it subscribes to anything that its user had a right to before, and has none to now.
bool HearsForbidden(const Session& session, const acl::User& before, const acl::User& now);

}  // namespace holdfast::commands
