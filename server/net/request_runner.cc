#include "server/net/request_runner.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/execution/request_pipeline.h"
#include "engine/execution/stages/deferred_command.h"
#include "holdfast/check.h"
#include "server/net/forward/resumed_request.h"
#include "server/net/forward/twin_server.h"

namespace holdfast::server {

void RequestRunner::Gather(Connection& connection) {
  commands::Session& session = connection.session();
  connection.input().SetLimits(RefreshLoginAndLimits(store_.core(), session));
  connection.flow.pause = FlowState::Pause::kNone;
  while (connection.RunsRequests()) {
    HF_DCHECK(batch_size_ < kBatch);
    Work& work = batch_[batch_size_];
    work.offset = connection.input().offset();
    const ConnectionInput::Outcome next = connection.input().Next(work.request);
    if (next == ConnectionInput::Outcome::kError) {
      RunBatch();  // The requests before the malformed one are answered first.
      connection.FailProtocol();
    }
    if (next != ConnectionInput::Outcome::kComplete) return;
    work.connection = &connection;
    PreparedCommand& command = commands_[batch_size_++];
    command = {.args = work.request.args, .entry = nullptr, .key = {}};
    executor_.Prepare(session, command);
    // Before login, each request may change the limits with which the next one is parsed. The
    // requests behind a queued script would be parsed in vain.
    if (batch_size_ == kBatch || !session.authenticated ||
        executor_.scripts().QueuesAtOnce(command.entry))
      RunBatch();
  }
}

void RequestRunner::GatherResumed() {
  for (Connection* connection : parked_.TakeResumed()) {
    connections_.Touch(*connection);
    if (parked_.Unpark(*connection)) Gather(*connection);
  }
}

void RequestRunner::RunBatch() {
  if (batch_size_ == 0) return;
  executor_.Prefetch({commands_.data(), batch_size_});
  for (size_t i = 0; i < batch_size_; ++i) {
    Run(batch_[i], commands_[i]);
    FreeLongRequest(batch_[i].request);
  }
  requests_in_turn_ += batch_size_;
  batch_size_ = 0;
}

void RequestRunner::OnReady(Connection& connection) {
  HF_DCHECK(batch_size_ == 0);
  // On a follower, this letter also asks a client to open its twin. See BatchBuilder::Build.
  if (in_cluster_ && connection.session().deferred == nullptr &&
      connection.session().loads == nullptr)
    forwarder_.OpenTwin(connection);
  if (!connection.parked) return;
  const commands::Session& session = connection.session();
  if (session.deferred != nullptr && session.deferred->Done() && !parked_.Abandoned(connection)) {
    Work work{.connection = &connection, .request = {}, .offset = connection.input().offset()};
    HF_CHECK(connection.input().Next(work.request) == ConnectionInput::Outcome::kComplete);
    PreparedCommand command{.args = work.request.args, .entry = nullptr, .key = {}};
    executor_.Prepare(session, command);
    connection.parked = false;
    Run(work, command);
    // A part of a long reply has to be sent, or the other thread has found that the slot has moved.
    if (connection.parked) return connections_.Touch(connection);
  }
  parked_.Resume(connection);
}

void RequestRunner::Run(const Work& work, const PreparedCommand& command) {
  Connection& connection = *work.connection;
  if (!connection.RunsRequests()) return;  // An earlier request of the batch did this.
  commands::Session& session = connection.session();
  if (session.shared.Leaves()) [[unlikely]]
    return;  // Another thread has killed the client, and its letter is on the way.
  if (IsHttpRequest(command)) [[unlikely]]
    return RejectBrowser(connection);
  if (flow_.Pauses(connection, command, work.offset)) [[unlikely]] {
    connection.input().PutBack(work.offset);
    if (!flow_.PausesBriefly(connection)) executor_.ReleaseLoads(session);
    return;
  }
  const uint64_t unsent = connection.UnsentBytes();
  const bool authenticated = session.authenticated;
  while ((in_cluster_ ? ExecuteInCluster(work, command) : Execute(connection, command)) ==
         Outcome::kParked) [[unlikely]] {
    if (!ReadColdKeys(work)) return Park(work, command);
  }
  if (sharing_host_ != nullptr && command.entry != nullptr) [[unlikely]]
    sharing_host_->AfterCommand(*command.entry);
  if (connection.held.holds()) [[unlikely]]
    parked_.NoteCompleted(connection);
  if (connection.output().InPartialReply()) [[unlikely]] {
    connection.output().EndPartialReply();
    connection.flow.retained_bytes = 0;
  }
  connection.output().FinishReply();
  connection.read_ahead.OnCompleted(executor_, session);
  flow_.NoteReply(connection.UnsentBytes() - unsent);
  if (connection.UnsentBytes() > large_output_bytes_ && DropsOverLimit(connection)) return;
  if (session.authenticated != authenticated)
    connection.input().SetLimits(RequestLimitsFor(store_.core(), session));
  if (session.close_after_reply) connection.closing = true;
}

// The large replies of a pipeline must not pile up until the iteration ends, and no output that
// exceeds a limit may be sent.
bool RequestRunner::DropsOverLimit(Connection& connection) {
  if (connections_.OverOutputLimit(connection)) {
    connection.broken = connection.closing = true;
    connection.DropOutput();
    return true;
  }
  connection.PublishSizes();
  connections_.EvictIfOverLimit();
  return false;
}

Outcome RequestRunner::Execute(Connection& connection, const PreparedCommand& command) {
  commands::Session& session = connection.session();
  return ExecuteRequest(session, command, connection.reply(), [&](ReplySink& reply) {
    return executor_.Execute(session, command, reply);
  });
}

Outcome RequestRunner::ExecuteInCluster(const Work& work, const PreparedCommand& command) {
  Connection& connection = *work.connection;
  ForwardingState& state = connection.forwarding();
  const auto attempt = [&](const PreparedCommand& current) {
    return connection.addresses().twin ? ExecuteOnTwin(connection, current)
                                       : ExecuteOrForward(work, current);
  };
  std::optional<Outcome> outcome;
  while (!outcome) {
    if (state.resumed == nullptr || command.entry == nullptr) [[likely]] {
      outcome = attempt(command);
      continue;
    }
    PreparedCommand resumed{
        .args = state.resumed->Arguments(*command.entry, store_.clock().MonotonicNs()),
        .entry = nullptr,
        .key = {}};
    executor_.Prepare(connection.session(), resumed);
    outcome = attempt(resumed);
  }
  if (*outcome == Outcome::kReplied) {
    state.blocked.reset();
    state.resumed.reset();
  }
  return *outcome;
}

// This and the next method return nothing if a ResumedRequest has replaced the command.
std::optional<Outcome> RequestRunner::ExecuteOnTwin(Connection& connection,
                                                    const PreparedCommand& command) {
  std::unique_ptr<TwinServer>& twin = connection.forwarding().twin_server;
  if (twin == nullptr)
    twin = std::make_unique<TwinServer>(store_, executor_, forwarder_.groups(), connection);
  if (twin->Intercept(command)) return Outcome::kReplied;
  if (twin->IsQueueing(command)) return twin->Finish(command, twin->Queue(command));
  const Outcome outcome = twin->HoldsPart() ? Outcome::kParked : Execute(connection, command);
  if (outcome == Outcome::kParked && ResumesBlockedCommand(connection)) return std::nullopt;
  return twin->Finish(command, outcome);
}

std::optional<Outcome> RequestRunner::ExecuteOrForward(const Work& work,
                                                       const PreparedCommand& command) {
  Connection& connection = *work.connection;
  if (const auto outcome = forwarder_.Intercept(connection, command, work.offset)) return outcome;
  if (!forwarder_.BelongsToTwin(connection, command)) {
    const Outcome outcome = Execute(connection, command);
    if (outcome == Outcome::kReplied) forwarder_.NoteRanLocally(connection, command);
    if (outcome == Outcome::kParked && ResumesBlockedCommand(connection)) return std::nullopt;
    if (connection.session().wait.reason != commands::WaitReason::kLeader) return outcome;
  }
  return forwarder_.Route(connection, command, work.offset);
}

// The executor has parked the command. Returns true if it had blocked, and has now lost its shard.
bool RequestRunner::ResumesBlockedCommand(Connection& connection) {
  const commands::Session& session = connection.session();
  ForwardingState& state = connection.forwarding();
  if (session.wait.reason == commands::WaitReason::kKeys) state.blocked = session.deferred;
  if (session.wait.reason != commands::WaitReason::kLeader || state.blocked == nullptr)
    return false;
  const std::shared_ptr<const DeferredCommand> blocked = std::exchange(state.blocked, nullptr);
  forwarder_.groups().Refresh();
  if (!forwarder_.groups().is_sharded()) return false;
  const std::vector<std::string_view> args = blocked->Args();
  state.resumed = std::make_unique<ResumedRequest>(
      std::vector<std::string>(args.begin(), args.end()), blocked->until_ns());
  return true;
}

// Returns true if the page cache had the keys for which the request was parked.
bool RequestRunner::ReadColdKeys(const Work& work) {
  Connection& connection = *work.connection;
  commands::Session& session = connection.session();
  const bool has_begun = session.loads != nullptr || session.deferred != nullptr;
  const ConnectionInput& input = connection.input();
  if (connection.read_ahead.OnParked(executor_, session, input.From(work.offset), input.limits()))
    return true;
  connection.held.has_begun |= has_begun;
  return false;
}

void RequestRunner::Park(const Work& work, const PreparedCommand& command) {
  Connection& connection = *work.connection;
  const commands::Session& session = connection.session();
  connection.input().PutBack(work.offset);
  // The entry is null if an added command was removed while another thread was running it.
  HF_CHECK(command.entry != nullptr || session.deferred != nullptr);
  parked_.Park(connection, command.entry != nullptr ? *command.entry : session.deferred->entry());
  if (session.deferred == nullptr || !session.deferred->has_taken_part()) [[likely]]
    return;
  connection.output().BeginPartialReply();
  DropsOverLimit(connection);
}

void RequestRunner::RejectBrowser(Connection& connection) {
  connection.broken = connection.closing = true;
  connection.DropOutput();
  if (!attack_warning_.Due()) return;
  store_.core().Report(
      LogLevel::kWarning,
      "Possible SECURITY ATTACK detected: a client sent POST or Host: as a command. A web page may "
      "be making a browser send requests to this server. Connection from " +
          connection.PeerAddress() + " aborted.");
}

}  // namespace holdfast::server
