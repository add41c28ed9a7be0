// MONITOR.
#include "engine/commands/context.h"
#include "engine/commands/server/handlers.h"
#include "engine/session/clients.h"

namespace holdfast::commands {

void Monitor(CommandContext& ctx) {
  if (ctx.InExec() || ctx.session.connection == nullptr)
    return ctx.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  ctx.services.clients->StartMonitor(ctx.session);
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
