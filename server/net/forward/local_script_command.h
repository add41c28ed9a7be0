// Runs a client's SCRIPT LOAD or SCRIPT FLUSH on its own follower, whose script cache serves stale
// reads. A fan-out reaches only leaders, and their reply counts, so errors here are ignored.
//
// The client's ClientLinks own it, and its I/O thread uses it. A command that has not begun when
// the object is destroyed does not run.
#pragma once

#include <memory>

#include "engine/execution/state/prepared_command.h"
#include "engine/keyspace/load.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {
class DeferredCommand;
class ScriptScheduler;
}  // namespace holdfast

namespace holdfast::server {

class LocalScriptCommand final : keyspace::LoadListener {
 public:
  LocalScriptCommand(ScriptScheduler& scheduler, const commands::Session& session,
                     const PreparedCommand& command, const ReplySink& reply);
  ~LocalScriptCommand() override;
  LocalScriptCommand(const LocalScriptCommand&) = delete;
  LocalScriptCommand& operator=(const LocalScriptCommand&) = delete;

  bool IsDone() const;

 private:
  void OnLoaded() override {}

  std::shared_ptr<DeferredCommand> command_;
};

}  // namespace holdfast::server
