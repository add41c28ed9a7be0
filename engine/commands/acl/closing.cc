#include "engine/commands/acl/closing.h"

#include "engine/acl/sessions.h"
#include "engine/commands/context.h"
#include "engine/pubsub/subscriber.h"
#include "engine/session/clients.h"

namespace holdfast::commands {

void CloseSessions(CommandContext& ctx, const Concerned& concerned) {
  ctx.services.clients->ForEach([&](Session& session) {
    if (!concerned(session, session.shared.UserCopy())) return;
    if (&session == &ctx.session) {
      session.close_after_reply = true;
    } else {
      Clients::Disconnect(session);
    }
  });
  // If its own user has gone, what is left of its transaction runs with the default user's rights.
  acl::Refresh(ctx.session, *ctx.services.users);
}

bool HearsForbidden(const Session& session, const acl::User& before, const acl::User& now) {
  if (session.subscriber == nullptr) return false;
  using pubsub::Kind;
  for (const Kind kind : pubsub::kEveryKind) {
    const bool is_pattern = kind == Kind::kPattern;
    for (const std::string& name : session.subscriber->Names(kind)) {
      if (before.AllowsChannel(name, is_pattern) && !now.AllowsChannel(name, is_pattern))
        return true;
    }
  }
  return false;
}

}  // namespace holdfast::commands
