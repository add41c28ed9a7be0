#include "server/cluster/embed/kept_commands.h"

#include <utility>

#include "engine/execution/added_commands.h"
#include "engine/execution/execution.h"
#include "engine/store.h"
#include "holdfast/text.h"

namespace holdfast::cluster {

// The stores share one handler, so that it keeps its state.
Status KeptCommands::AddTo(Store& store, const std::shared_ptr<Command>& command) {
  return store.execution().added_commands().Add(
      command->declaration, [command](CommandCall& call) { command->handler(call); });
}

Status KeptCommands::Add(Store& store, CommandDeclaration declaration, CommandHandler handler) {
  if (!handler) return MakeError(ErrorCode::kInvalidArgument, "a command needs a handler");
  const auto command = std::make_shared<Command>(std::move(declaration), std::move(handler));
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(AddTo(store, command));
  commands_.push_back(command);
  return {};
}

// The removal waits for running handlers, which may add commands, so it must not hold the mutex.
Status KeptCommands::Remove(Store& store, std::string_view name) {
  std::vector<std::shared_ptr<Command>> removed;
  {
    const MutexLock lock(mutex_);
    for (const std::shared_ptr<Command>& command : commands_) {
      const std::string_view whole = command->declaration.name;
      if (EqualIgnoringCase(whole, name) ||
          EqualIgnoringCase(whole.substr(0, whole.find('|')), name))
        removed.push_back(command);
    }
  }
  HF_TRY_STATUS(store.execution().added_commands().Remove(name));
  const MutexLock lock(mutex_);
  for (const std::shared_ptr<Command>& command : removed) std::erase(commands_, command);
  return {};
}

Status KeptCommands::AddAllTo(Store& store) {
  const MutexLock lock(mutex_);
  for (const std::shared_ptr<Command>& command : commands_) HF_TRY_STATUS(AddTo(store, command));
  return {};
}

}  // namespace holdfast::cluster
