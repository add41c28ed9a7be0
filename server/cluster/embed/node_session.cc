#include "server/cluster/embed/node_session.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "engine/embed/resp2_shape.h"
#include "engine/embed/session_door.h"
#include "holdfast/text.h"

namespace holdfast::cluster {
namespace {

// A pipeline is sent in parts of this many commands, which bounds the copy of its requests.
constexpr size_t kCommandsPerPart = 4096;

std::unexpected<Error> SessionFailure(std::string_view reply_text) {
  return MakeError(ErrorCode::kUnavailable, std::string(reply_text));
}

// After these commands the replies would no longer match the requests.
bool BreaksReplyOrder(Arguments args) {
  if (IsCommand(args, "client", "reply"))
    return args.size() == 3 && !EqualIgnoringCase(args[2], "on");
  return IsCommand(args, "monitor") || IsCommand(args, "sync") || IsCommand(args, "psync");
}

bool WatchForInput(int epoll_fd, int fd) {
  epoll_event event = {.events = EPOLLIN, .data = {}};
  return ::epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

}  // namespace

NodeSession::~NodeSession() {
  if (socket_ && !node_->InForkedChild()) socket_->Shutdown();
  if (message_fd_ >= 0) ::close(message_fd_);
}

Reply NodeSession::Execute(Arguments args) { return std::move(ExecuteAll({&args, 1}).front()); }

std::vector<Reply> NodeSession::ExecuteAll(std::span<const Arguments> commands) {
  std::vector<Reply> replies;
  if (node_->InForkedChild()) {
    replies.resize(commands.size(), MakeErrorReply(kForkedError));
    return replies;
  }
  if (std::exchange(in_call_, true)) Disconnect();
  interrupts_.TakeInterrupt();
  replies.reserve(commands.size());
  while (replies.size() < commands.size()) {
    const Status ran = RunSome(commands.subspan(replies.size()), replies);
    if (ran) continue;
    // The rest must not run on a new connection, because it may be the rest of a transaction.
    for (const Arguments args : commands.subspan(replies.size())) state_.ObserveUnanswered(args);
    replies.resize(commands.size(), MakeErrorReply(ran.error().message));
    Disconnect();
  }
  if (messages_.overflowed()) Disconnect();
  in_call_ = false;
  UpdateDescriptor();
  return replies;
}

bool NodeSession::RunsAlone(Arguments args) const {
  return args.empty() || setup_incomplete_ || state_.exec_failure() ||
         SessionState::ChangesSubscriptions(args) || BreaksReplyOrder(args) ||
         IsCommand(args, "quit");
}

// It may return without progress, after it has dropped a connection on which nothing was sent.
Status NodeSession::RunSome(std::span<const Arguments> commands, std::vector<Reply>& replies) {
  const Arguments first = commands.front();
  if (node_->closed()) return SessionFailure(kClosedError);
  if (first.empty()) {
    replies.push_back(MakeErrorReply(kEmptyCommandError));
    return {};
  }
  HF_TRY_STATUS(EnsureConnected(first));
  if (BreaksReplyOrder(first) ||
      (state_.in_transaction() && SessionState::ChangesSubscriptions(first))) {
    state_.FailTransaction("EXECABORT Transaction discarded because of previous errors.");
    replies.push_back(
        MakeErrorReply("ERR a session of a cluster node cannot run this command here"));
    return {};
  }
  if (SessionState::ChangesSubscriptions(first)) return RunSubscription(first, replies);
  if (IsCommand(first, "quit")) {
    replies.push_back({.type = Reply::Type::kSimpleString, .text = "OK", .elements = {}});
    return {};
  }
  if (state_.in_transaction() && state_.exec_failure() && IsCommand(first, "exec")) {
    replies.push_back(*state_.exec_failure());
    state_.ObserveUnanswered(first);
    constexpr std::string_view kDiscard[] = {"DISCARD"};
    socket_->Queue(kDiscard);
    if (const std::optional<Reply> reply = AwaitReply(); !reply || reply->IsError()) Disconnect();
    return {};
  }
  size_t count = 1;
  while (count < std::min(commands.size(), kCommandsPerPart) && !RunsAlone(commands[count]))
    ++count;
  return RunPipeline(commands.first(count), replies);
}

Status NodeSession::RunPipeline(std::span<const Arguments> commands, std::vector<Reply>& replies) {
  const uint64_t sent_before = socket_->sent_bytes();
  for (const Arguments args : commands) socket_->Queue(args);
  bool is_closing = false;
  for (const Arguments args : commands) {
    std::optional<Reply> reply = AwaitReply();
    if (!reply) return Broken(sent_before);
    // RESP3 has only one kind of null.
    if (reply->type == Reply::Type::kNull && IsCommand(args, "exec"))
      reply->type = Reply::Type::kNullArray;
    is_closing = is_closing || (reply->IsError() && reply->text.starts_with("UNCERTAIN "));
    state_.Observe(args, *reply);
    replies.push_back(*std::move(reply));
  }
  // The node closes the connection after that error, so the next command must not be sent on it.
  if (is_closing) return SessionFailure("UNCERTAIN An earlier command lost the connection");
  return {};
}

// As in a standalone store, the reply is the last confirmation.
Status NodeSession::RunSubscription(Arguments args, std::vector<Reply>& replies) {
  const uint64_t sent_before = socket_->sent_bytes();
  socket_->Queue(args);
  size_t missing = state_.CountConfirmations(args);
  while (std::optional<Reply> reply = AwaitReply()) {
    if (state_.TakeConfirmation(*reply) && --missing > 0) continue;
    replies.push_back(*std::move(reply));
    return {};
  }
  return Broken(sent_before);
}

Status NodeSession::Broken(uint64_t sent_before) {
  if (socket_->sent_bytes() == sent_before) {
    Disconnect();
    return {};
  }
  if (node_->closed())
    return SessionFailure("CLOSED The store was closed, and the command may or may not have run");
  return SessionFailure(
      "UNCERTAIN The connection to the node was lost, and the command may or may not have run");
}

// An interrupt is repeated until the reply comes, because the command may still be on its way.
std::optional<Reply> NodeSession::AwaitReply() {
  constexpr int64_t kRepeatMs = 50;
  WaitDeadline repeat_at;
  while (!socket_->ended()) {
    if (std::optional<Reply> frame = socket_->Receive(repeat_at, interrupt_fd_)) {
      if (!state_.IsMessage(*frame)) return frame;
      messages_.Add(*std::move(frame));
      continue;
    }
    interrupts_.ClearDescriptor();
    if (socket_->ended() || (!interrupts_.interrupted() && !repeat_at)) continue;
    interrupts_.TakeInterrupt();
    node_->Unblock(client_id_);
    repeat_at = DeadlineAfter(kRepeatMs);
  }
  return std::nullopt;
}

// Reads what has arrived while no command was running, which may be the end of the connection.
void NodeSession::ReadMessages() {
  constexpr int kMostMessages = 1024;  // A busy publisher must not hold the caller up.
  for (int i = 0; socket_ && i < kMostMessages; ++i) {
    std::optional<Reply> frame = socket_->Receive(DeadlineAfter(0));
    if (!frame && !socket_->ended()) return;
    if (!frame || !state_.IsMessage(*frame)) return Disconnect();
    messages_.Add(*std::move(frame));
  }
}

Status NodeSession::EnsureConnected(Arguments first) {
  if (setup_incomplete_) Disconnect();
  ReadMessages();
  if (socket_) return {};
  if (interrupt_fd_ < 0) {
    const Result<int> opened = interrupts_.OpenDescriptor();
    if (!opened) return SessionFailure("ERR " + opened.error().message);
    interrupt_fd_ = *opened;
  }
  const auto until = std::chrono::steady_clock::now() + node_->store_timeout();
  auto patience = node_->store_timeout();
  do {
    socket_.emplace(HF_TRY(node_->Connect(patience, !state_.has_logged_in())));
    if (message_fd_ >= 0) static_cast<void>(WatchForInput(message_fd_, socket_->fd()));
    // The setup has a time of its own, since the wait for the store may have used up the other.
    constexpr int64_t kSetupTimeoutMs = 10'000;
    if (HF_TRY(SetUp(DeadlineAfter(kSetupTimeoutMs), SessionState::IsLogin(first)))) return {};
    Disconnect();
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    patience =
        std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
  } while (patience.count() > 0);
  return SessionFailure("LOADING The node is replacing its store");
}

// Returns false if the connection ended, because it belonged to a store that was about to close.
Result<bool> NodeSession::SetUp(WaitDeadline until, bool logs_in) {
  for (const SessionState::Command& command : state_.SetupCommands()) {
    socket_->Queue(std::vector<std::string_view>(command.begin(), command.end()));
    const std::optional<Reply> reply = socket_->Receive(until);
    if (!reply) return false;
    if (reply->IsError() && !logs_in) return SessionFailure(reply->text);
    // The session may replace a login that is no longer valid, and is set up again afterwards.
    if (reply->IsError()) {
      setup_incomplete_ = true;
      return true;
    }
  }
  const std::optional<Reply> id = socket_->Call({"CLIENT", "ID"}, until);
  if (!id) return false;
  client_id_ = static_cast<uint64_t>(id->integer);
  if (!state_.in_transaction()) return true;
  // The remaining commands of a lost transaction must be queued, not run.
  const std::optional<Reply> opened = socket_->Call({"MULTI"}, until);
  if (opened && opened->IsError()) return SessionFailure(opened->text);
  return opened.has_value();
}

void NodeSession::Disconnect() {
  if (socket_) {
    if (message_fd_ >= 0) ::epoll_ctl(message_fd_, EPOLL_CTL_DEL, socket_->fd(), nullptr);
    socket_->Shutdown();
    socket_.reset();
  }
  setup_incomplete_ = false;
  if (!state_.LoseConnection() && !messages_.overflowed()) return;
  messages_.AddError(MakeErrorReply(
      messages_.overflowed()
          ? "ERR messages were not fetched in time, so the subscriptions have ended"
          : "DISCONNECTED The connection to the node was lost, so the subscriptions have ended"));
}

// HELLO cannot be sent in every state, but a new connection begins with it.
void NodeSession::SetProtocol(int version) {
  if (node_->InForkedChild() || version == state_.protocol()) return;
  if (socket_ && !state_.in_transaction()) DbSession::Execute({"HELLO", version == 2 ? "2" : "3"});
  if (version == state_.protocol()) return;
  Disconnect();
  state_.set_protocol(version);
}

std::optional<Reply> NodeSession::NextMessage(int64_t timeout_ms) {
  constexpr int64_t kCloseCheckMs = 50;
  if (node_->InForkedChild()) return MakeErrorReply(kForkedError);
  const WaitDeadline until = DeadlineAfter(timeout_ms);
  while (messages_.empty() && !node_->closed()) {
    if (!socket_) {
      // No message can come, so only the timeout or Close ends the wait.
      std::this_thread::sleep_until(
          std::min(*DeadlineAfter(kCloseCheckMs),
                   until.value_or(std::chrono::steady_clock::time_point::max())));
    } else if (std::optional<Reply> frame = socket_->Receive(until);
               frame && state_.IsMessage(*frame)) {
      messages_.Add(*std::move(frame));
    } else if (frame || socket_->ended()) {
      Disconnect();
    }
    if (until && std::chrono::steady_clock::now() >= *until) break;
  }
  std::optional<Reply> message = node_->closed() ? MakeErrorReply(kClosedError) : messages_.Take();
  if (message && state_.protocol() == 2) ReshapeForResp2(*message);
  reported_error_ = reported_error_ || (message && message->IsError());
  UpdateDescriptor();
  return message;
}

void NodeSession::Interrupt() {
  if (!node_->InForkedChild()) interrupts_.Interrupt();
}

int NodeSession::MessageDescriptor() {
  if (node_->InForkedChild()) return -1;
  if (message_fd_ >= 0) return message_fd_;
  if (pending_fd_ < 0) pending_fd_ = pending_.OpenDescriptor().value_or(-1);
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  if (fd < 0) return -1;
  if (!WatchForInput(fd, pending_fd_) || (socket_ && !WatchForInput(fd, socket_->fd()))) {
    ::close(fd);
    return -1;
  }
  message_fd_ = fd;
  UpdateDescriptor();
  return message_fd_;
}

void NodeSession::UpdateDescriptor() {
  if (message_fd_ < 0) return;
  // The socket is not readable for the messages that were read from it together with earlier ones.
  if (messages_.empty()) ReadMessages();
  pending_.ClearDescriptor();
  if (!messages_.empty() || reported_error_) pending_.Wake();
}

}  // namespace holdfast::cluster
