#include "server/net/forward/local_script_command.h"

#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/session/client_identity.h"

namespace holdfast::server {

LocalScriptCommand::LocalScriptCommand(ScriptScheduler& scheduler, const commands::Session& session,
                                       const PreparedCommand& command, const ReplySink& reply) {
  // The client's own listener may be gone before the command has run.
  commands::Session sender;
  commands::ActFor(session, sender);
  sender.load_listener = this;
  command_ = std::make_shared<DeferredCommand>(sender, *command.entry, command.args, reply);
  scheduler.Submit(command_);
}

LocalScriptCommand::~LocalScriptCommand() { command_->Abandon(); }

bool LocalScriptCommand::IsDone() const { return command_->Done(); }

}  // namespace holdfast::server
