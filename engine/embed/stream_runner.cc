#include "engine/embed/stream_runner.h"

#include <algorithm>

#include "engine/config/config.h"
#include "engine/embed/session_door.h"
#include "engine/session/client_state.h"
#include "engine/store.h"

namespace holdfast {

StreamRunner::State StreamRunner::RunTurn(Executor& executor) {
  // A command that another thread has answered runs alone, because the pushes that have arrived
  // since then precede the next reply.
  if (session_.deferred != nullptr) return RunGroup(executor, 1);
  State state = State::kRunnable;
  for (size_t count = 0; count < SessionDoor::kCommandsPerTurn && state == State::kRunnable;
       count += Executor::kMaxBatch) {
    state = RunGroup(executor, Executor::kMaxBatch);
    if (state == State::kRunnable && output_.size() >= kOutputPerCall) {
      executor.ReleaseLoads(session_);  // The caller may take long to come back.
      break;
    }
  }
  return state;
}

StreamRunner::State StreamRunner::RunGroup(Executor& executor, size_t most) {
  using Parsed = StreamInput::Outcome;
  input_.SetLimits(RefreshLoginAndLimits(store_.core(), session_));
  // Before login, each request may change the limits with which the next one is parsed.
  if (!session_.authenticated) most = 1;
  size_t count = 0;
  Parsed parsed = Parsed::kComplete;
  for (; count < most; ++count) {
    Work& work = group_[count];
    work.offset = input_.offset();
    parsed = input_.Next(work.request);
    if (parsed != Parsed::kComplete) break;
    work.end = input_.offset();
    commands_[count] = {.args = work.request.args, .entry = nullptr, .key = {}};
    executor.Prepare(session_, commands_[count]);
  }
  executor.Prefetch({commands_.data(), count});
  for (size_t i = 0; i < count; ++i) {
    if (output_.size() >= kOutputPerCall) [[unlikely]] {
      input_.PutBack(group_[i].offset);
      return State::kRunnable;
    }
    const State state = Run(executor, group_[i], commands_[i]);
    FreeLongRequest(group_[i].request);
    if (state != State::kRunnable) return state;
  }
  if (parsed == Parsed::kComplete) return State::kRunnable;
  if (parsed == Parsed::kIncomplete)
    return RefuseInput(input_.PendingBytes() - input_.ArgumentBytes()) ? State::kClosed
                                                                       : State::kAnswered;
  output_.reply().Error("ERR " + input_.error());
  return State::kClosed;
}

StreamRunner::State StreamRunner::Run(Executor& executor, const Work& work,
                                      const PreparedCommand& command) {
  if (session_.shared.Leaves() || RefuseLongArgument(work)) [[unlikely]]
    return State::kClosed;
  // The program may be forwarding bytes from a socket, so an HTTP request ends the stream as it
  // ends a connection.
  if (IsHttpRequest(command)) [[unlikely]]
    return State::kClosed;
  const auto execute = [&](ReplySink& reply) {
    return ExecuteWhole(executor, session_, command, reply);
  };
  while (ExecuteRequest(session_, command, output_.reply(), execute) == Outcome::kParked) {
    if (read_ahead_.OnParked(executor, session_, input_.From(work.offset), input_.limits()))
      continue;
    input_.PutBack(work.offset);
    return State::kParked;
  }
  output_.FinishReply();
  read_ahead_.OnCompleted(executor, session_);
  const bool closes =
      RefuseOutput() || session_.close_after_reply || (session_.transaction.open && RefuseInput(0));
  return closes ? State::kClosed : State::kRunnable;
}

uint64_t StreamRunner::InputLimit() const {
  return static_cast<uint64_t>(store_.config().Integer("client-query-buffer-limit"));
}

// An argument is refused whether it arrives in one piece or in many.
bool StreamRunner::RefuseLongArgument(const Work& work) {
  if (work.end - work.offset <= InputLimit()) [[likely]]
    return false;
  return std::ranges::any_of(work.request.args,
                             [this](std::string_view arg) { return RefuseInput(arg.size()); });
}

bool StreamRunner::RefuseInput(uint64_t bytes) {
  if (bytes + session_.transaction.queued_bytes <= InputLimit()) [[likely]]
    return false;
  output_.reply().Error("ERR the session's requests exceed client-query-buffer-limit");
  return true;
}

bool StreamRunner::RefuseOutput() {
  if (output_.size() <= commands::kFirstBufferBytes) [[likely]]
    return false;
  const auto kind =
      output_.total() > 0 ? config::ClientClass::kPubsub : config::ClientClass::kNormal;
  const uint64_t limit = store_.config().OutputLimit(kind).hard_bytes;
  if (limit == 0 || output_.size() <= limit) return false;
  output_.Discard();
  output_.reply().Error("ERR the session's replies exceed client-output-buffer-limit");
  return true;
}

}  // namespace holdfast
