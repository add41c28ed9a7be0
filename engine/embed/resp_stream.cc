#include "engine/embed/resp_stream.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "engine/acl/sessions.h"
#include "engine/execution/request_pipeline.h"
#include "engine/mail/mailbox.h"
#include "engine/pubsub/registry.h"
#include "engine/store.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

constexpr std::string_view kForkedBytes =
    "-FORKED The store belongs to the process that opened it\r\n";
constexpr std::string_view kClosedBytes = "-CLOSED The store was closed\r\n";
static_assert(kForkedBytes.substr(1).starts_with(kForkedError));
static_assert(kClosedBytes.substr(1).starts_with(kClosedError));

}  // namespace

RespStream::RespStream(SessionDoor& door, commands::Session& session,
                       std::shared_ptr<SessionMailbox> mailbox)
    : door_(door), session_(session), mailbox_(std::move(mailbox)) {
  if (door_.InForkedChild()) return;
  door_.EnterStream(session_, *this, [this] { Attach(); });
  // Like a new connection, the stream has the default user, unless the session has logged in.
  SessionDoor::Pass pass(door_);
  if (session_.user == nullptr && pass.TryTake())
    acl::Begin(session_, door_.store().core().users());
}

RespStream::~RespStream() { door_.LeaveStream(*this); }

void RespStream::Attach() {
  std::vector<mail::Letter> of_ended_subscriptions;
  mailbox_->Take(of_ended_subscriptions);
  mailbox_->ForgetOverflow();
  output_.emplace(door_.store().core().pubsub(), mailbox_, session_);
  runner_.emplace(door_.store(), session_, input_, *output_);
  session_.connection = this;
  session_.load_listener = this;
  session_.mailbox = mailbox_;
  session_.subscriber = &*output_;
}

// This must not touch the output, which the caller may still be reading.
void RespStream::Detach(Executor& executor) {
  executor.ReleaseLoads(session_);
  executor.DropDeferred(session_);
  executor.ResetTransaction(session_);
  schedule_.reset();
  door_.store().clients().Remove(session_);
  output_->Leave();
}

void RespStream::Abort() {
  state_ = State::kClosed;
  input_.Clear();
  if (!door_.InForkedChild()) door_.LeaveStream(*this);
}

// Does what Feed and Read have in common. The store stays open while `work` runs.
template <typename Work>
RespStream::Received RespStream::Call(std::string_view requests, const Work& work) {
  if (door_.InForkedChild()) [[unlikely]]
    return {Status::kClosed, kForkedBytes};
  if (output_) output_->Discard();
  {
    SessionDoor::Pass pass(door_);
    if (!pass.TryTake()) [[unlikely]]
      return {Status::kClosed, kClosedBytes};
    if (state_ == State::kClosed) return {Status::kClosed, {}};
    // Requests that pile up behind a waiting command count as the query buffer.
    if (state_ != State::kAnswered && !requests.empty() &&
        runner_->RefuseInput(input_.PendingBytes())) [[unlikely]] {
      state_ = State::kClosed;
    } else {
      input_.BeginCall(requests);
      if (state_ == State::kAnswered && !requests.empty()) state_ = State::kRunnable;
      work();
    }
    AwaitLog();
    if (state_ != State::kClosed && door_.Closed()) Fail(kClosedError);
  }
  if (state_ == State::kClosed) [[unlikely]] {
    Abort();
    return {Status::kClosed, output_->Contents()};
  }
  input_.EndCall();
  const size_t argument_bytes = input_.ArgumentBytes();
  query_bytes_.store(input_.PendingBytes() - argument_bytes, std::memory_order_relaxed);
  session_.shared.argument_bytes.store(argument_bytes, std::memory_order_relaxed);
  return {state_ == State::kAnswered ? Status::kOk : Status::kWaiting, output_->Contents()};
}

RespStream::Received RespStream::Feed(std::string_view requests) {
  return Call(requests, [this] {
    Advance();
    while (WaitsForStorage() && Sleep(std::nullopt)) Advance();
  });
}

RespStream::Received RespStream::Read(int64_t timeout_ms) {
  return Call({}, [this, timeout_ms] {
    const bool was_waiting = state_ != State::kAnswered;
    const auto has_news = [this, was_waiting] {
      return output_->size() > 0 || state_ == State::kClosed ||
             (was_waiting && state_ == State::kAnswered);
    };
    Advance();
    if (timeout_ms != 0 && !has_news()) {
      const WaitDeadline until = DeadlineAfter(timeout_ms);
      for (bool may_sleep = true; may_sleep && !has_news(); Advance()) may_sleep = Sleep(until);
    }
    if (mailbox_->interrupted()) mailbox_->TakeInterrupt();
  });
}

// Writes pushes and runs requests until there is nothing to do, or the output is full.
void RespStream::Advance() {
  while (state_ != State::kClosed && !door_.Closed()) {
    if (session_.shared.Leaves()) [[unlikely]] {
      state_ = State::kClosed;
      return;
    }
    if (mailbox_->overflowed()) [[unlikely]]
      return Fail("ERR the session was closed because its pushes were not read in time");
    const bool was_woken = output_->ReadLetters();
    if (runner_->RefuseOutput()) [[unlikely]] {
      state_ = State::kClosed;
      return;
    }
    if (state_ == State::kParked && MayRetry(was_woken)) state_ = State::kRunnable;
    if (output_->size() >= StreamRunner::kOutputPerCall) return;
    if (state_ == State::kRunnable) {
      const SessionDoor::Turn turn(door_, last_executor_);
      if (!turn) return;
      state_ = runner_->RunTurn(turn.executor());
      if (state_ == State::kParked) Schedule();
      // The pushes that the last command has caused still follow its reply.
      if (session_.close_after_reply) output_->ReadLetters();
    } else if (!was_woken) {
      return;
    }
  }
}

void RespStream::Schedule() {
  Store& store = door_.store();
  if (schedule_ == nullptr)
    schedule_ = std::make_unique<RetrySchedule>(store.core(), [this] { Wake(); });
  const int64_t now_ns = store.clock().MonotonicNs();
  if (!schedule_->Add(session_.id, WaitToSchedule(session_, now_ns), now_ns))
    state_ = State::kRunnable;
}

bool RespStream::MayRetry(bool was_woken) {
  const int64_t now_ns = door_.store().clock().MonotonicNs();
  const bool is_due = !schedule_->TakeDue(now_ns, std::exchange(expired_timer_ns_, 0)).empty();
  if (!(is_due || was_woken) || IsReadingColdKeys(session_)) return false;
  schedule_->Remove(session_.id);
  return true;
}

// These waits end without the help of another client, so Feed does not return during them.
bool RespStream::WaitsForStorage() const {
  using commands::WaitReason;
  if (state_ != State::kParked || output_->size() >= StreamRunner::kOutputPerCall) return false;
  const WaitReason reason = session_.wait.reason;
  if (reason == WaitReason::kColdKeys) return true;
  return session_.deferred == nullptr &&
         (reason == WaitReason::kLogBacklog || reason == WaitReason::kMemory);
}

// Waits for a letter, or until the parked command is due. Returns false if the call has to end.
bool RespStream::Sleep(WaitDeadline until) {
  using Steady = std::chrono::steady_clock;
  if (mailbox_->interrupted() || door_.Closed()) return false;
  const Steady::time_point now = Steady::now();
  if (until && now >= *until) return false;
  int64_t timer_ns = 0;
  if (state_ == State::kParked && schedule_->next_ns() != RetrySchedule::kNever) {
    constexpr std::chrono::nanoseconds kLongest = std::chrono::hours(1);
    const std::chrono::nanoseconds left(schedule_->next_ns() - door_.store().clock().MonotonicNs());
    const Steady::time_point due = now + std::min(left, kLongest);
    if (!until || due < *until) {
      until = due;
      if (left <= kLongest) timer_ns = schedule_->next_ns();
    }
  }
  if (mailbox_->Rest() && !mailbox_->Await(until)) expired_timer_ns_ = timer_ns;
  return true;
}

// If the log fails, the error takes the place of all replies of this call. The stream then ends,
// because the client cannot tell which requests the error answers.
void RespStream::AwaitLog() {
  if (output_->size() == 0) return;
  const std::optional<SessionDoor::LogFailure> failure = door_.AwaitLog(session_.log_position);
  if (!failure || !failure->Affects(session_.log_position, session_.written_position)) return;
  output_->Discard();
  Fail(failure->error);
}

void RespStream::Fail(std::string_view error) {
  output_->reply().Error(error);
  state_ = State::kClosed;
}

std::string RespStream::PeerAddress() const { return fmt::format("embedded:{}", session_.id); }

// A command that is running is completed and answered in either case.
void RespStream::Close(bool /*after_reply*/) {
  HF_DCHECK(session_.shared.Leaves());
  Wake();
}

void RespStream::Push(BlockRef bytes, uint64_t log_position) {
  if (mailbox_->Overflows(door_.store().core().pubsub().most_unread_bytes())) return Wake();
  mailbox_->Send({.kind = mail::Letter::Kind::kPush,
                  .session = session_.id,
                  .log_position = log_position,
                  .text = std::move(bytes)});
}

void RespStream::OnLoaded() {
  mailbox_->Send({.kind = mail::Letter::Kind::kReady, .session = session_.id});
}

}  // namespace holdfast
