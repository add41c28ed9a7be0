// The entry point through which embedded sessions reach their store while it is open. After it has
// closed, and in a forked child, every call returns an error at once and touches nothing. A Db and
// its sessions share it, so they can be destroyed in any order. Any thread may call it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>

#include "engine/embed/embedded_subscriber.h"
#include "engine/embed/process_mark.h"
#include "engine/embed/session_mailbox.h"
#include "engine/execution/executor.h"
#include "engine/execution/executor_pool.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast {

namespace aof {
class InlineSync;
}

class RetryWaiter;
class Store;

inline constexpr std::string_view kForkedError =
    "FORKED The store belongs to the process that opened it";
inline constexpr std::string_view kClosedError = "CLOSED The store was closed";
inline constexpr std::string_view kEmptyCommandError = "ERR empty command";

Reply MakeErrorReply(std::string_view text);

// An exception in the middle of a command would leave changes in memory that the log lacks, so it
// ends the process instead.
inline Outcome ExecuteWhole(Executor& executor, commands::Session& session,
                            const PreparedCommand& command, ReplySink& reply) noexcept {
  return executor.Execute(session, command, reply);
}

class SessionDoor {
 public:
  // A batch or a pipeline ends its Turn after this many commands. The next Turn reads the time
  // again, and the log, Close and other callers can proceed in between.
  static constexpr size_t kCommandsPerTurn = 16 * Executor::kMaxBatch;

  // Borrows an Executor for one batch of commands. It converts to false if the store is closed.
  class Turn {
   public:
    Turn(SessionDoor& door, size_t& last) : loan_(door.executors_.Borrow(last)) {
      if (loan_) loan_->BeginTurn();
    }
    ~Turn() { End(); }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    explicit operator bool() const { return static_cast<bool>(loan_); }
    Executor& executor() const { return *loan_.operator->(); }
    // Passes the batch's records to the log. The store stays open until the destructor has run.
    void End() {
      if (loan_ && !ended_) loan_->EndTurn();
      ended_ = true;
    }

   private:
    const ExecutorPool::Loan loan_;
    bool ended_ = false;
  };

  // Keeps the store open without a Turn, from the time it is taken until it is destroyed.
  class Pass {
   public:
    explicit Pass(SessionDoor& door) : door_(door) {}
    ~Pass() {
      if (taken_) door_.waiters_.fetch_sub(1, std::memory_order_release);
    }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;

    // This cannot fail, because Close waits for the Turn first.
    void TakeDuring(const Turn& turn);
    // Returns false if the store is closing. The caller must not use the store then.
    [[nodiscard]] bool TryTake();
    bool taken() const { return taken_; }

   private:
    SessionDoor& door_;
    bool taken_ = false;
  };

  // A stream is a session that acts as a connection.
  class Stream {
   public:
    virtual ~Stream() = default;
    // Ends the wait of the session's thread. Any thread may call it.
    virtual void Wake() = 0;
    // Gives up everything that refers to the store. No call of the session is using the store.
    virtual void Detach(Executor& executor) = 0;
  };

  // The log has not saved what some replies depend on.
  struct LogFailure {
    // Returns whether the error must replace a reply, given the session's positions after its
    // command. A session that has only read does not need a log that cannot be written.
    bool Affects(uint64_t log_position, uint64_t written_position) const {
      return log_position > covered && !(given_up && written_position <= covered);
    }

    std::string error;
    bool given_up = false;
    uint64_t covered = 0;
  };

  // `store` must stay valid until Close has returned.
  explicit SessionDoor(Store& store);

  // A forked child may run Execute, which fails, but must not otherwise use or destroy this object.
  // The locks may be held, and the threads that would release them do not exist in the child.
  bool InForkedChild() const { return process_.InForkedChild(); }
  // Returns true as soon as Close has begun.
  bool Closed() const { return closing_.load(std::memory_order_acquire); }

  // Registers the session as a client of the store until Leave, and creates its `subscriber`. The
  // caller owns that object and keeps it for as long as the session. A closed store ignores this.
  void Enter(commands::Session& session, const std::shared_ptr<SessionMailbox>& mailbox,
             std::unique_ptr<EmbeddedSubscriber>& subscriber);
  void Leave(commands::Session& session);
  // Turns a session into a stream, which ends its subscriptions and its tracking. `attach` runs
  // while no other thread looks at the session. It does not run if the store is closed.
  void EnterStream(commands::Session& session, Stream& stream, const std::function<void()>& attach);
  // Detaches the stream, unless that has happened already. The caller holds no Pass.
  void LeaveStream(Stream& stream);

  // The next three functions need a Turn or a Pass.
  Store& store() { return store_; }
  // Waits until the parked command has run. Returns false if the store is closed first.
  bool FinishParked(commands::Session& session, size_t& last,
                    std::span<const std::string_view> args, ReplySink& reply);
  std::optional<LogFailure> AwaitLog(uint64_t position) noexcept;

  // Runs one command, and waits until the log has what its reply depends on. Each session keeps its
  // own `last`, which ExecutorPool::Borrow explains.
  Reply Execute(commands::Session& session, size_t& last, std::span<const std::string_view> args);

  // Returns the session's next message once the log has what its publisher had seen, or nothing at
  // the timeout.
  std::optional<Reply> NextMessage(commands::Session& session, size_t& last, int64_t timeout_ms);
  // Ends the session's wait for keys, or its WAITAOF, as a timeout would. Any thread may call it.
  static void Interrupt(commands::Session& session);

  // Waits for the running commands. Commands that are parked, as by CLIENT PAUSE or a full log, and
  // those that wait for a failing log return an error.
  void Close();

 private:
  enum class End {
    kDone,
    kAwaitsLog,  // The reply may be returned once the log has reached session.log_position.
    kHeldUp,     // The command was parked without any effect, and must be retried.
    kClosed,
  };
  // A caller that waits for the log next passes `sync`, and runs it before that wait.
  End Try(commands::Session& session, size_t& last, std::span<const std::string_view> args,
          ReplySink& reply, aof::InlineSync* sync = nullptr);
  // An exception would leave the caller counted as a waiter, and Close would wait for ever.
  End Retry(commands::Session& session, size_t& last, std::span<const std::string_view> args,
            ReplySink& reply) noexcept;
  void AwaitNextTry(commands::Session& session, RetryWaiter& waiter);
  void AwaitWaiters();
  void Detach(commands::Session& session);
  void DetachStreams();

  const ProcessMark process_;
  Store& store_;
  ExecutorPool executors_;
  // It counts the calls that use the store without an Executor. They are parked or await the log.
  std::atomic<size_t> waiters_{0};
  std::atomic<bool> closing_{false};  // No call begins to wait any more.
  std::mutex mutex_;                  // It serializes Close and the adding and removing of clients.
  bool closed_ = false;
  std::unordered_set<Stream*> streams_;  // It is guarded by mutex_.
};

}  // namespace holdfast
