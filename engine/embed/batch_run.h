// One call of DbSession::ExecuteAll. It borrows an Executor as seldom as possible, prefetches the
// commands' keys, and waits for the log once at the end. The calling thread owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "engine/embed/session_door.h"
#include "engine/execution/executor.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/keyspace/load.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class BatchRun {
 public:
  using Commands = std::span<const std::span<const std::string_view>>;

  // A session's positions in the log after one command.
  struct Positions {
    uint64_t seen = 0;
    uint64_t written = 0;
  };
  // The memory that a session keeps from one batch to the next.
  struct Buffers {
    std::vector<PreparedCommand> prepared;
    std::vector<Positions> positions;
  };

  BatchRun(SessionDoor& door, commands::Session& session, size_t& last_executor, Buffers& buffers)
      : door_(door), session_(session), last_executor_(last_executor), buffers_(buffers) {}

  // Returns one reply for each command. It may be called once.
  std::vector<Reply> Run(Commands commands);

 private:
  enum class Progress { kRunning, kParked, kClosed };

  Progress RunTurn();
  Progress RunGroup(Executor& executor, Commands group, bool any_key_is_cold);
  std::shared_ptr<keyspace::LoadSet> ReadAhead(Executor& executor);
  Progress FinishParked();
  void AddReply(Reply reply);
  void AwaitLog();

  SessionDoor& door_;
  commands::Session& session_;
  size_t& last_executor_;
  Buffers& buffers_;
  SessionDoor::Pass pass_{door_};
  const uint64_t written_at_start_ = session_.written_position;
  Commands commands_;
  std::vector<Reply> replies_;  // Its size is the index of the next command.
};

}  // namespace holdfast
