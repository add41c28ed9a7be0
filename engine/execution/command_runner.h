// Runs one ordinary command, alone or as a step of a script. It locks the keys, reads those that
// are cold, calls the handler and commits. One thread uses this class.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/execution/memory/command_memory.h"
#include "engine/execution/memory/memory_admission.h"
#include "engine/execution/stages/committer.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "holdfast/memory.h"

namespace holdfast {

class CommandRunner {
 public:
  CommandRunner(ThreadState& thread, Committer& committer, MemoryAdmission& memory)
      : thread_(thread), committer_(committer), memory_(memory) {}

  // `args` are the command's arguments, or a replacement with the same keys.
  Outcome Run(commands::Session& session, const PreparedCommand& command,
              std::span<const std::string_view> args, ReplySink& reply) {
    if (command.entry->one_key) [[likely]]
      return LockAndRun(session, command, args, reply);
    return RunWithOtherLocking(session, command, args, reply);
  }

  // Copies large arguments into reference-counted blocks before any lock is taken, so that the
  // table, the log and the reply can share them. The result is valid until Reset. It is empty if
  // there is no memory for the copies.
  std::span<const std::string_view> MoveToBlocks(std::span<const std::string_view> args) {
    bool any = false;
    for (const std::string_view arg : args)
      any |= arg.size() >= commands::CommandContext::kBlockBytes;
    return any ? CopyLargeArguments(args) : args;
  }
  // Frees what the last command has left. The caller holds no lock.
  void Reset() {
    prepared_.reset();
    if (!blocks_.empty()) [[unlikely]]
      ReleaseBlocks();
  }

 private:
  Outcome RunWithOtherLocking(commands::Session& session, const PreparedCommand& command,
                              std::span<const std::string_view> args, ReplySink& reply);
  Outcome LockAndRun(commands::Session& session, const PreparedCommand& command,
                     std::span<const std::string_view> args, ReplySink& reply);
  std::optional<Outcome> RemoveObstacles(commands::Session& session, const PreparedCommand& command,
                                         std::span<const std::string_view> args, ReplySink& reply,
                                         keyspace::LockedShards& locks,
                                         std::span<const keyspace::KeyHandle>& keys);
  Outcome RunAgainOrPark(const PreparedCommand& command, commands::CommandContext& context);
  Outcome RunAsStep(const PreparedCommand& command, commands::CommandContext& context);
  std::span<const std::string_view> CopyLargeArguments(std::span<const std::string_view> args);
  void ReleaseBlocks();

  ThreadState& thread_;
  Committer& committer_;
  MemoryAdmission& memory_;
  CommandMemory reservations_{thread_};
  std::vector<std::string_view> args_;  // The large arguments point into `blocks_`.
  std::vector<BlockRef> blocks_;
  std::shared_ptr<commands::PreparedWork> prepared_;  // See CommandContext::prepared.
};

}  // namespace holdfast
