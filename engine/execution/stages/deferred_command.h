// A command whose reply is produced later, by a thread other than its session's. Either it takes
// long and runs on a separate thread (offload.h), or it waits for keys and is run by the thread
// that changes one (blocked_clients.h). The session's connection is parked meanwhile, and its next
// attempt takes the recorded reply.
//
// The session and the threads that may run the command share it, and any of them may end first.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/wait_table.h"
#include "engine/session/client_identity.h"
#include "engine/session/session.h"

namespace holdfast {

class DeferredCommand final : public commands::BlockedCommand {
 public:
  // Copies what the command needs; `reply` is who gets the reply in the end. The session's listener
  // is told when there is one; without a listener its caller waits in Await.
  DeferredCommand(const commands::Session& session, const commands::CommandEntry& entry,
                  std::span<const std::string_view> args, const ReplySink& reply);
  // This is for a command that waits for keys. Thousands may do so, and each gets its session and
  // its recording only when it is answered. It takes no permit, because its wait has no end and
  // must not keep a leader from stepping down.
  DeferredCommand(const commands::Session& session, const commands::CommandEntry& entry,
                  std::span<const std::string_view> args);

  ~DeferredCommand() override { UncountReply(); }

  const commands::CommandEntry& entry() const { return entry_; }
  // The session in whose name it runs. Only the thread that runs the command may use it.
  commands::Session& session();
  std::vector<std::string_view> Args() const { return {args_.begin(), args_.end()}; }
  // Whether it is an EXEC that runs command by command under the script lock.
  bool stepwise() const { return stepwise_; }
  void MarkStepwise() { stepwise_ = true; }

  // ---- for the thread that runs it
  ReplySink& sink();
  void AddTicks(uint64_t ticks) { ticks_ += ticks; }
  // The recorded reply counts as a buffer until it is taken, because that thread may be far behind.
  void CountReply(eviction::RequestBudget& budget);
  void MarkCutShort() { is_cut_short_ = true; }
  void MarkRefused() { refused_ = true; }
  // The reply is complete. This wakes the session's thread, so the caller holds no shard's lock.
  void Finish();

  // ---- by the session's thread
  bool Done() const { return done_.load(std::memory_order_acquire); }
  // Once it is done.
  void ReplyTo(ReplySink& reply);
  // A long reply is done part by part. The session's thread takes each part, and submits the
  // command again after BeginNextPart.
  bool HasMoreParts() const { return session_->reply_rest != nullptr; }
  void TakePart(ReplySink& reply);  // It does nothing if the part has been taken.
  void BeginNextPart(const ReplySink& reply);
  bool has_taken_part() const { return has_taken_part_; }
  // The next part could not be produced, so the reply stays incomplete.
  bool is_cut_short() const { return is_cut_short_; }
  uint64_t log_position() const { return session_->log_position; }
  uint64_t written_position() const { return session_->written_position; }
  // SELECT may be in a transaction. Any thread may ask a command that waits for keys.
  int database() const { return waits() ? identity_.database() : session_->database; }
  uint64_t ticks() const { return ticks_; }  // of the processor's counter, that it took
  bool refused() const { return refused_; }  // it did not run, the reply says why
  // The listener is not told any more: the reply is taken, or nobody wants it. Waits for who is
  // just telling it.
  void Abandon();
  // Before it is submitted: what EXEC is to run. Locks what `locks` does not hold.
  void TakeTransaction(commands::Session& session, keyspace::Keyspace& keyspace,
                       keyspace::LockedShards& locks);

  // ---- of one that waits for keys: it does from now on, and stands in no table yet
  void WaitFor(const commands::WaitRequest& request, keyspace::WaitTable::Place place,
               int64_t now_ns);
  bool waits() const { return !awaited_.empty(); }
  std::span<const keyspace::KeyName> awaited() const { return awaited_; }
  keyspace::WaitTable::Place place() const { return place_; }
  memtable::ValueType awaited_type() const { return static_cast<memtable::ValueType>(place_.kind); }
  int64_t until_ns() const { return until_ns_; }  // of the monotonic clock
  // A command may become ready merely because time passes, as XREADGROUP with CLAIM does. Its own
  // thread then tries it again at that time, and only that thread calls these three.
  void RetryAt(int64_t time_ns) { retry_ns_ = time_ns; }
  // Returns the time until which the session is parked.
  int64_t WakeTimeNs() const { return std::min(until_ns_, retry_ns_); }
  // Marks the command to be tried again if its time has come.
  void NoteRetryTime(int64_t now_ns);
  // Whoever changed a key could not serve it: its own thread is to run it the ordinary way. Under
  // the lock of a key that it waits for. True: the caller wakes it when it holds no lock any more.
  [[nodiscard]] bool MarkToTry() { return !must_try_.exchange(true, std::memory_order_acq_rel); }
  void Wake();
  // Both, for who holds no lock of a shard: the store closes.
  void TryAgain() override;
  bool MustTry() const { return must_try_.load(std::memory_order_acquire); }
  // Under the locks of all its keys: there was nothing for it.
  void HasTried() { must_try_.store(false, std::memory_order_relaxed); }
  // For callers without a listener: returns when it is done, is to be tried again, or its time is
  // over.
  void Await(Clock& clock);
  // CLIENT UNBLOCK. Any thread.
  bool Unblock(std::string_view error) override;

 private:
  friend class Offload;
  void Refuse(std::string_view error);
  void Tell();
  void UncountReply();
  void LeaveUndone(keyspace::Keyspace& keyspace);
  bool abandoned();

  const commands::CommandEntry& entry_;
  std::vector<std::string> args_;
  commands::ClientIdentity identity_;
  commands::Destination destination_;
  commands::Login login_;
  bool always_forwards_;
  std::unique_ptr<commands::Session> session_;
  std::unique_ptr<ReplyRecording> reply_;  // It is null between two parts.
  eviction::RequestBudget* budget_ = nullptr;
  int64_t counted_bytes_ = 0;
  uint64_t ticks_ = 0;
  bool refused_ = false;
  bool stepwise_ = false;
  bool has_taken_part_ = false;
  bool is_cut_short_ = false;
  std::atomic<bool> done_{false};
  std::mutex mutex_;
  std::condition_variable told_;      // of a caller without a listener
  keyspace::LoadListener* listener_;  // under mutex_; null: abandoned, or there is none

  std::vector<keyspace::KeyName> awaited_;
  keyspace::WaitTable::Place place_{};  // among those who wait for the same key
  int64_t until_ns_ = 0;
  int64_t retry_ns_ = commands::WaitState::kNoDeadline;
  std::atomic<bool> must_try_{false};
};

}  // namespace holdfast
