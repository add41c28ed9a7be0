#include "engine/embed/stream_runner.h"

#include <algorithm>
#include <memory>

#include "engine/commands/arguments.h"
#include "engine/config/config.h"
#include "engine/embed/session_door.h"
#include "engine/session/client_state.h"
#include "engine/store.h"
#include "holdfast/check.h"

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
  // CONFIG SET may have changed both the need to log in and the limits.
  if (!session_.authenticated) session_.authenticated = !store_.core().users().LoginNeeded();
  aof::RequestLimits limits;
  limits.max_bulk_bytes = static_cast<uint64_t>(store_.config().Integer("proto-max-bulk-len"));
  limits.logged_in = session_.authenticated;
  input_.SetLimits(limits);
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
    constexpr size_t kKeptArguments = 4096;
    if (group_[i].request.args.capacity() > kKeptArguments) [[unlikely]]
      group_[i].request = {};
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
  if (command.entry == nullptr && (commands::IsToken(command.args[0], "post") ||
                                   commands::IsToken(command.args[0], "host:"))) [[unlikely]]
    return State::kClosed;
  if (Execute(executor, command) == Outcome::kParked) [[unlikely]] {
    Park(executor, work.offset);
    return State::kParked;
  }
  output_.FinishReply();
  if (session_.loads != nullptr && --looked_ahead_ == 0) executor.ReleaseLoads(session_);
  const bool closes =
      RefuseOutput() || session_.close_after_reply || (session_.transaction.open && RefuseInput(0));
  return closes ? State::kClosed : State::kRunnable;
}

// If a transaction subscribes or unsubscribes, the messages that arrive while it runs must precede
// its reply. So that reply is recorded first, and written afterwards.
Outcome StreamRunner::Execute(Executor& executor, const PreparedCommand& command) {
  const auto subscribes = [](const commands::QueuedCommand& queued) {
    return queued.entry->spec->group == commands::Group::kPubSub &&
           queued.entry->Has(commands::kWhileSubscribed);
  };
  const bool is_exec =
      command.entry != nullptr && command.entry->spec->locking == commands::Locking::kExec;
  if (!is_exec || std::ranges::none_of(session_.transaction.queue, subscribes)) [[likely]]
    return ExecuteWhole(executor, session_, command, output_.reply());
  const std::unique_ptr<ReplyRecording> recording = output_.reply().NewRecording();
  const Outcome outcome = ExecuteWhole(executor, session_, command, recording->sink());
  if (outcome == Outcome::kReplied) recording->ReplayTo(output_.reply());
  return outcome;
}

// The cold keys of the next requests are read together with those of the parked one. The requests
// are parsed again when they run.
void StreamRunner::Park(Executor& executor, size_t offset) {
  constexpr size_t kMostRequests = 128;
  constexpr size_t kMostBytes = 64 << 10;
  input_.PutBack(offset);
  if (!Executor::WantsLoads(session_)) {
    // No retry during a pause would unpin the keys if memory became short.
    if (session_.wait.reason == commands::WaitReason::kPause) executor.ReleaseLoads(session_);
    return;
  }
  aof::Request request;
  looked_ahead_ = 0;
  while (looked_ahead_ < kMostRequests && input_.offset() - offset < kMostBytes &&
         input_.Next(request) == StreamInput::Outcome::kComplete) {
    PreparedCommand command{.args = request.args, .entry = nullptr, .key = {}};
    executor.Prepare(session_, command);
    if (++looked_ahead_ > 1) executor.LookAhead(session_, command);
  }
  HF_CHECK(looked_ahead_ > 0);
  input_.PutBack(offset);
  executor.StartLoads(session_);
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
