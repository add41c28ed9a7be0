// One attempt of a command that waits for replication: WAIT, WAITAOF or REPLICAOF. It lives on the
// stack of the handler, which runs again after each wake-up.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "engine/commands/context.h"

namespace holdfast::commands {

// The wait ends with the attempt, unless Continue says otherwise. Other threads see the session as
// waiting all the while, so they can end the wait at any moment.
class WaitAttempt {
 public:
  struct Wait {
    int64_t timeout_ms = 0;  // 0 means no limit.
    bool on_log = false;     // Progress of the log may end it.
    bool hopeless = false;   // It waits for replicas, and the store has never had one.
    uint64_t offset = 0;
  };

  explicit WaitAttempt(CommandContext& ctx)
      : ctx_(ctx),
        begun_(std::exchange(ctx.session.blocking, std::nullopt)),
        state_(begun_ ? ctx.session.shared.timed_wait.load() : TimedWait::kNone) {}
  ~WaitAttempt() {
    if (!ctx_.session.blocking) ctx_.session.shared.timed_wait.store(TimedWait::kNone);
  }
  WaitAttempt(const WaitAttempt&) = delete;
  WaitAttempt& operator=(const WaitAttempt&) = delete;

  bool is_first() const { return !begun_; }
  // Returns the offset that the previous attempt has waited for, or 0.
  uint64_t offset() const { return begun_ ? begun_->offset : 0; }
  bool EndedWithError() const { return state_ == TimedWait::kEndedWithError; }

  // Returns true if the command is parked and runs again later.
  bool Continue(const Wait& wait) {
    if (!MayPark(wait) || state_ == TimedWait::kEnded) return false;
    const int64_t now_ns = ctx_.services.clock->MonotonicNs();
    const int64_t until_ns = begun_ ? begun_->until_ns : Blocking::EndOf(wait.timeout_ms, now_ns);
    if (now_ns >= until_ns) return false;
    ctx_.session.blocking =
        Blocking{.until_ns = until_ns, .on_log = wait.on_log, .offset = wait.offset};
    if (!begun_) ctx_.session.shared.timed_wait.store(TimedWait::kWaits);
    return true;
  }

 private:
  // As in Redis, a command inside a transaction or a script never waits. An embedded session does
  // not wait for replicas that nobody expects.
  bool MayPark(const Wait& wait) const {
    if (ctx_.session.in_script) return false;
    const bool has_event_loop = !ctx_.may_wait;
    return has_event_loop || ((wait.on_log || !wait.hopeless) && ctx_.may_block && !ctx_.in_exec);
  }

  CommandContext& ctx_;
  const std::optional<Blocking> begun_;
  const TimedWait state_;
};

}  // namespace holdfast::commands
