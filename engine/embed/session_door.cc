#include "engine/embed/session_door.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "aof/write/inline_sync.h"
#include "aof/write/log_front.h"
#include "engine/commands/transaction/handlers.h"
#include "engine/core/retry_waiter.h"
#include "engine/embed/resp2_shape.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::Session;

namespace {

// Other threads can wake the session's thread while this exists.
class WakeRegistration {
 public:
  WakeRegistration(Session& session, RetryWaiter& waiter) : session_(session) { Set(&waiter); }
  ~WakeRegistration() { Set(nullptr); }
  WakeRegistration(const WakeRegistration&) = delete;
  WakeRegistration& operator=(const WakeRegistration&) = delete;

 private:
  void Set(RetryWaiter* waiter) {
    const std::lock_guard lock(session_.shared.mutex);
    session_.shared.caller = waiter;
  }

  Session& session_;
};

// Close and the calls that it ends wait for each other in these steps, for a short time only.
void SleepWhileClosing() { std::this_thread::sleep_for(std::chrono::milliseconds(1)); }

// A writer may have served the session's blocked command just before the store began to close. The
// element has then left its key, so the caller must get it.
bool TakeServedReply(Session& session, ReplySink& reply) {
  DeferredCommand* deferred = session.deferred.get();
  if (deferred == nullptr) return false;
  if (deferred->waits() && !deferred->Claim()) {
    while (!deferred->Done()) SleepWhileClosing();
  }
  if (!deferred->Done()) return false;
  deferred->ReplyTo(reply);
  session.log_position = std::max(session.log_position, deferred->log_position());
  session.written_position = std::max(session.written_position, deferred->written_position());
  return true;
}

}  // namespace

Reply MakeErrorReply(std::string_view text) {
  Reply reply;
  reply.type = Reply::Type::kError;
  reply.text = text;
  return reply;
}

void SessionDoor::Pass::TakeDuring(const Turn& turn) {
  HF_CHECK(static_cast<bool>(turn));
  if (!std::exchange(taken_, true)) door_.waiters_.fetch_add(1, std::memory_order_relaxed);
}

// Close sets its flag before it reads the count, so one of the two threads sees the other.
bool SessionDoor::Pass::TryTake() {
  HF_CHECK(!taken_);
  if (door_.Closed()) return false;
  taken_ = true;
  door_.waiters_.fetch_add(1, std::memory_order_seq_cst);
  return !door_.closing_.load(std::memory_order_seq_cst);
}

SessionDoor::SessionDoor(Store& store) : store_(store), executors_(store.execution()) {}

void SessionDoor::Enter(Session& session, const std::shared_ptr<SessionMailbox>& mailbox,
                        std::unique_ptr<EmbeddedSubscriber>& subscriber) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  subscriber = std::make_unique<EmbeddedSubscriber>(store_.core().pubsub(), mailbox);
  session.subscriber = subscriber.get();
  store_.clients().Add(session, store_.clock().MonotonicMs());
}

void SessionDoor::Detach(Session& session) {
  keyspace::LockedShards none(store_.keyspace());
  commands::EndTransaction(session);
  commands::ForgetWatches(session, store_.keyspace(), none);
  store_.clients().Remove(session);
  static_cast<EmbeddedSubscriber*>(session.subscriber)->Close();
}

void SessionDoor::Leave(Session& session) {
  const std::lock_guard lock(mutex_);
  if (!closed_) Detach(session);
}

void SessionDoor::EnterStream(Session& session, Stream& stream,
                              const std::function<void()>& attach) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  HF_CHECK(session.connection == nullptr && session.deferred == nullptr);
  streams_.insert(&stream);
  store_.clients().EndTracking(session);
  static_cast<EmbeddedSubscriber*>(session.subscriber)->Close();
  session.subscribed = false;
  HF_CHECK(store_.clients().Visit(session.id, [&attach](Session&) { attach(); }));
}

void SessionDoor::LeaveStream(Stream& stream) {
  const std::lock_guard lock(mutex_);
  if (streams_.erase(&stream) == 0) return;
  size_t last = 0;
  const Turn turn(*this, last);
  HF_CHECK(static_cast<bool>(turn));  // Close holds the mutex until it has detached all streams.
  stream.Detach(turn.executor());
}

void SessionDoor::DetachStreams() {
  if (streams_.empty()) return;
  Executor executor(store_.execution());
  for (Stream* stream : std::exchange(streams_, {})) stream->Detach(executor);
  executor.EndTurn();
}

SessionDoor::End SessionDoor::Try(Session& session, size_t& last,
                                  std::span<const std::string_view> args, ReplySink& reply,
                                  aof::InlineSync* sync) {
  const ExecutorPool::Loan executor = executors_.Borrow(last);
  if (!executor) return End::kClosed;
  PreparedCommand command{.args = args, .entry = nullptr, .key = {}};
  executor->BeginTurn();
  executor->Prepare(session, command);
  const Outcome outcome = ExecuteWhole(*executor.operator->(), session, command, reply);
  aof::LogFront* log = store_.core().log().active();
  if (sync != nullptr && log != nullptr && outcome != Outcome::kParked &&
      log->covered() < session.log_position)
    *sync = aof::InlineSync::Announce(*log);
  executor->EndTurn();
  if (outcome == Outcome::kParked) [[unlikely]] {
    waiters_.fetch_add(1, std::memory_order_relaxed);  // Close sees it when it takes this Executor.
    return End::kHeldUp;
  }
  const bool syncs = sync != nullptr && sync->announced();  // The log must stay until it has run.
  if (!syncs && store_.core().log().Covered() >= session.log_position) [[likely]]
    return End::kDone;
  waiters_.fetch_add(1, std::memory_order_relaxed);  // seen by who gets this Executor next
  return End::kAwaitsLog;
}

Reply SessionDoor::Execute(Session& session, size_t& last, std::span<const std::string_view> args) {
  if (InForkedChild()) [[unlikely]]
    return MakeErrorReply(kForkedError);
  if (args.empty()) return MakeErrorReply(kEmptyCommandError);
  ValueSink sink(session.protocol);
  aof::InlineSync sync;
  End end = Try(session, last, args, sink, &sync);
  if (end == End::kHeldUp) [[unlikely]]
    end = Retry(session, last, args, sink);
  if (end == End::kClosed) return MakeErrorReply(kClosedError);
  if (end == End::kAwaitsLog) {
    aof::InlineSync(std::move(sync)).Run(session.log_position);
    const std::optional<LogFailure> failure = AwaitLog(session.log_position);
    waiters_.fetch_sub(1, std::memory_order_release);
    if (failure && failure->Affects(session.log_position, session.written_position))
      return MakeErrorReply(failure->error);
  }
  return sink.Take();
}

bool SessionDoor::FinishParked(Session& session, size_t& last,
                               std::span<const std::string_view> args, ReplySink& reply) {
  waiters_.fetch_add(1, std::memory_order_relaxed);  // Retry expects this count, and ends it.
  const End end = Retry(session, last, args, reply);
  if (end == End::kAwaitsLog) waiters_.fetch_sub(1, std::memory_order_relaxed);
  return end != End::kClosed;
}

std::optional<SessionDoor::LogFailure> SessionDoor::AwaitLog(uint64_t position) noexcept {
  LogHandle& log = store_.core().log();
  const Status waited = log.WaitFor(position);
  if (waited) return std::nullopt;
  const bool given_up = log.GivenUp();
  return LogFailure{
      .error = given_up ? log.UnsavedText() : fmt::format("IOERR {}", waited.error().message),
      .given_up = given_up,
      .covered = log.Covered()};
}

std::optional<Reply> SessionDoor::NextMessage(Session& session, size_t& last, int64_t timeout_ms) {
  if (InForkedChild()) return MakeErrorReply(kForkedError);
  if (session.subscriber == nullptr) return MakeErrorReply(kClosedError);
  auto& subscriber = *static_cast<EmbeddedSubscriber*>(session.subscriber);
  std::optional<EmbeddedSubscriber::Message> message = subscriber.Next(DeadlineAfter(timeout_ms));
  if (!message && subscriber.Lost()) {
    session.subscribed = false;
    return MakeErrorReply("ERR messages were not fetched in time, so the subscriptions have ended");
  }
  {
    const ExecutorPool::Loan open = executors_.Borrow(last);
    if (!open) return MakeErrorReply(kClosedError);
    if (!message) return std::nullopt;
    waiters_.fetch_add(1, std::memory_order_relaxed);  // seen by who gets this Executor next
  }
  // If the log fails for good it says so to who writes; others go on.
  if (store_.core().log().Covered() < message->log_position)
    static_cast<void>(store_.core().log().WaitFor(message->log_position));
  waiters_.fetch_sub(1, std::memory_order_release);
  if (session.protocol == 2) ReshapeForResp2(message->reply);
  return std::move(message->reply);
}

// The first attempt has counted the caller as a waiter. That keeps the store open until the
// RetryWaiter, which refers to it, is gone.
SessionDoor::End SessionDoor::Retry(Session& session, size_t& last,
                                    std::span<const std::string_view> args,
                                    ReplySink& reply) noexcept {
  End end = End::kHeldUp;
  {
    RetryWaiter waiter(store_.core());
    const WakeRegistration registration(session, waiter);
    while (end == End::kHeldUp) {
      AwaitNextTry(session, waiter);
      end = Try(session, last, args, reply);
      if (end == End::kHeldUp) waiters_.fetch_sub(1, std::memory_order_relaxed);  // Count it once.
    }
  }
  // The caller stays counted while it waits for the log.
  if (end == End::kClosed && TakeServedReply(session, reply)) return End::kAwaitsLog;
  waiters_.fetch_sub(1, std::memory_order_release);
  return end;
}

void SessionDoor::AwaitNextTry(Session& session, RetryWaiter& waiter) {
  using commands::WaitReason;
  if (Closed()) return SleepWhileClosing();
  switch (session.wait.reason) {
    case WaitReason::kKeys:
    case WaitReason::kOtherThread:
      HF_CHECK(session.deferred != nullptr);
      return session.deferred->Await(store_.clock());
    case WaitReason::kLogSync:
      // The wait may have been ended before the waiter was registered.
      if (session.shared.timed_wait.load() != commands::TimedWait::kWaits) return;
      return waiter.Wait(session.wait);
    default:
      // No signal comes if the program moves its own clock past the end of a pause, or if another
      // thread answers a blocking command that is held back.
      return waiter.WaitBriefly(session.wait);
  }
}

void SessionDoor::Interrupt(Session& session) {
  std::shared_ptr<commands::BlockedCommand> awaiting;
  {
    const std::lock_guard lock(session.shared.mutex);
    awaiting = session.shared.awaiting;
  }
  if (awaiting != nullptr) static_cast<void>(awaiting->Unblock(""));
  static_cast<void>(commands::Clients::EndTimedWait(session, false));
  commands::Clients::WakeCaller(session);
}

void SessionDoor::Close() {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  // Parked commands wake up, and find in a moment that no Executor is lent any more.
  closing_.store(true, std::memory_order_seq_cst);
  for (Stream* stream : streams_) stream->Wake();
  store_.clients().ForEach([](const Session& session) {
    commands::Clients::WakeCaller(session);
    const std::lock_guard awaiting_lock(session.shared.mutex);
    if (session.connection == nullptr && session.shared.awaiting != nullptr)
      session.shared.awaiting->TryAgain();
  });
  store_.log().LetWaitersGo();
  executors_.Close();
  AwaitWaiters();
  DetachStreams();
  // What is left of the sessions knows nothing of the store, and may outlive it.
  std::vector<Session*> sessions;
  store_.clients().ForEach([&](Session& session) {
    if (session.connection == nullptr) sessions.push_back(&session);
  });
  for (Session* session : sessions) Detach(*session);
  closed_ = true;
}

// A log that works covers them soon. One that fails will not be written again.
void SessionDoor::AwaitWaiters() {
  while (waiters_.load(std::memory_order_seq_cst) != 0) {
    aof::LogFront* log = store_.core().log().writer();
    if (log != nullptr && !log->Stats().last_write_ok) log->LetWaitersGo();
    SleepWhileClosing();
  }
}

}  // namespace holdfast
