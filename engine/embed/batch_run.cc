#include "engine/embed/batch_run.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/embed/resp2_shape.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/keyspace/cold_key_flag.h"
#include "engine/store.h"
#include "holdfast/check.h"

namespace holdfast {

std::vector<Reply> BatchRun::Run(Commands commands) {
  HF_CHECK(replies_.empty());
  if (door_.InForkedChild()) [[unlikely]] {
    replies_.assign(commands.size(), MakeErrorReply(kForkedError));
    return std::move(replies_);
  }
  commands_ = commands;
  replies_.reserve(commands.size());
  buffers_.positions.clear();
  buffers_.positions.reserve(commands.size());
  Progress progress = Progress::kRunning;
  while (replies_.size() < commands.size() && progress != Progress::kClosed)
    progress = progress == Progress::kParked ? FinishParked() : RunTurn();
  if (pass_.taken()) AwaitLog();
  if (progress == Progress::kClosed) replies_.resize(commands.size(), MakeErrorReply(kClosedError));
  if (buffers_.positions.capacity() > SessionDoor::kCommandsPerTurn) [[unlikely]]
    std::vector<Positions>().swap(buffers_.positions);
  return std::move(replies_);
}

// Each command passes admission by itself, so a batch obeys the limits on memory and on the log's
// backlog just as single commands do.
BatchRun::Progress BatchRun::RunTurn() {
  if (door_.Closed()) [[unlikely]]
    return Progress::kClosed;
  SessionDoor::Turn turn(door_, last_executor_);
  if (!turn) [[unlikely]]
    return Progress::kClosed;
  const bool any_key_is_cold = keyspace::ColdKeyFlag::AnyKeyIsCold(door_.store().keyspace());
  const size_t end = std::min(commands_.size(), replies_.size() + SessionDoor::kCommandsPerTurn);
  Progress progress = Progress::kRunning;
  while (replies_.size() < end && progress == Progress::kRunning) {
    const size_t count = std::min(end - replies_.size(), Executor::kMaxBatch);
    progress =
        RunGroup(turn.executor(), commands_.subspan(replies_.size(), count), any_key_is_cold);
  }
  turn.End();
  // Most batches are complete here, and never write to memory that all sessions share.
  if (replies_.size() < commands_.size() ||
      door_.store().core().log().Covered() < session_.log_position)
    pass_.TakeDuring(turn);
  return progress;
}

BatchRun::Progress BatchRun::RunGroup(Executor& executor, Commands group, bool any_key_is_cold) {
  std::vector<PreparedCommand>& prepared = buffers_.prepared;
  prepared.clear();
  for (const std::span<const std::string_view> args : group) {
    PreparedCommand& command = prepared.emplace_back();
    command.args = args;
    if (!args.empty()) executor.Prepare(session_, command);
  }
  std::shared_ptr<keyspace::LoadSet> loads;
  if (any_key_is_cold && group.size() > 1) loads = ReadAhead(executor);
  executor.Prefetch(prepared);
  Progress progress = Progress::kRunning;
  for (const PreparedCommand& command : prepared) {
    if (command.args.empty()) [[unlikely]] {
      AddReply(MakeErrorReply(kEmptyCommandError));
      continue;
    }
    ValueSink sink(session_.protocol);
    if (ExecuteWhole(executor, session_, command, sink) == Outcome::kParked) [[unlikely]] {
      progress = Progress::kParked;
      break;
    }
    AddReply(sink.Take());
  }
  // A parked command pins no keys, because it may be waiting for their memory.
  if (loads != nullptr) {
    session_.loads = std::move(loads);
    executor.ReleaseLoads(session_);
  }
  return progress;
}

// Starts to read the group's cold keys in parallel. A command whose key has not arrived yet joins
// that read. The commands run without the set, because they read on the calling thread.
std::shared_ptr<keyspace::LoadSet> BatchRun::ReadAhead(Executor& executor) {
  HF_CHECK(session_.loads == nullptr && session_.load_listener == nullptr);
  session_.loads = std::make_shared<keyspace::LoadSet>(nullptr);
  for (const PreparedCommand& command : buffers_.prepared) executor.LookAhead(session_, command);
  executor.StartLoads(session_);
  return std::move(session_.loads);
}

BatchRun::Progress BatchRun::FinishParked() {
  HF_CHECK(pass_.taken());
  ValueSink sink(session_.protocol);
  if (!door_.FinishParked(session_, last_executor_, commands_[replies_.size()], sink))
    return Progress::kClosed;
  AddReply(sink.Take());
  return Progress::kRunning;
}

void BatchRun::AddReply(Reply reply) {
  if (session_.protocol == 2) ReshapeForResp2(reply);
  replies_.push_back(std::move(reply));
  buffers_.positions.push_back({session_.log_position, session_.written_position});
}

// If the log fails, the replies that it covers stand. So do the errors of commands that wrote
// nothing, which tell the caller that those commands had no effect.
void BatchRun::AwaitLog() {
  HF_DCHECK(buffers_.positions.size() == replies_.size());
  const std::optional<SessionDoor::LogFailure> failure = door_.AwaitLog(session_.log_position);
  if (!failure) return;
  uint64_t written_before = written_at_start_;
  for (size_t i = 0; i < replies_.size(); ++i) {
    const auto [seen, written] = buffers_.positions[i];
    const bool was_refused = replies_[i].IsError() && written == written_before;
    if (!was_refused && failure->Affects(seen, written))
      replies_[i] = MakeErrorReply(failure->error);
    written_before = written;
  }
}

}  // namespace holdfast
