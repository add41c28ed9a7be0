// Adds, removes and calls the custom commands (holdfast/added_command.h) that the program or one of
// its modules provides at run time. Like scripts, they run one at a time and reach the store
// through script::Host. The Execution owns this class. Any thread may call it, except where noted.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/commands/added_command.h"
#include "engine/config/config.h"
#include "engine/keyspace/keyspace.h"
#include "holdfast/result.h"

namespace holdfast {

namespace commands {
struct CommandContext;
struct CommandEntry;
}  // namespace commands
namespace script {
class Host;
}

class Core;
class Execution;

class AddedCommands {
 public:
  explicit AddedCommands(Execution& execution);
  AddedCommands(const AddedCommands&) = delete;
  AddedCommands& operator=(const AddedCommands&) = delete;

  Status Add(CommandDeclaration declaration, CommandHandler handler, std::string_view module = {});
  // Waits for the end of the script or handler that runs. After it the handler is gone.
  Status Remove(std::string_view name);
  // The turn of scripts, for changes that need it. An error within a handler, who has it.
  Result<keyspace::Keyspace::StepsTurn> TakeTurn();

  // ---- by who has the turn of scripts
  // The handlers are the caller's, to be let go of without locks: they may hold anything.
  Status RemoveInTurn(std::string_view name, std::vector<CommandHandler>& gone);
  // A call, whose commands go to `host`.
  void Run(commands::CommandContext& ctx, script::Host& host);
  // For a handler that runs a script itself.
  static script::Host& HostOf(CommandCall& call);

 private:
  struct Added {
    std::shared_ptr<commands::AddedCommand> command;
    const commands::CommandEntry* entry;
  };

  Status Declare(std::shared_ptr<commands::AddedCommand> command);
  void Forget(const std::string& name, std::vector<CommandHandler>& gone);

  Execution& execution_;
  Core& core_;
  std::atomic<std::thread::id> runs_on_;
  std::mutex mutex_;  // after the turn of scripts
  std::map<std::string, Added, std::less<>> added_;
  config::Subscription sentinel_name_;  // It adds and removes the built-in SENTINEL.
};

}  // namespace holdfast
