#include "server/net/parked_connections.h"

#include <algorithm>
#include <utility>

#include "engine/execution/request_pipeline.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/mail/mailbox.h"
#include "holdfast/check.h"

namespace holdfast::server {

using commands::WaitReason;

namespace {

// A script, or a transaction with scripts, is running or queued on another thread. Redis would be
// executing it, and would not notice that the client has disconnected.
bool IsRunningScript(const commands::Session& session) {
  if (session.wait.reason != WaitReason::kOtherThread) return false;
  HF_CHECK(session.deferred != nullptr);
  const commands::Locking locking = session.deferred->entry().spec->locking;
  return locking == commands::Locking::kScript || locking == commands::Locking::kExec;
}

}  // namespace

ParkedConnections::ParkedConnections(Store& store, ConnectionSet& connections)
    : store_(store),
      connections_(connections),
      schedule_(store.core(), [mailbox = connections.inbox().mailbox()] {
        mailbox->Send({.kind = mail::Letter::Kind::kRetry});
      }) {}

void ParkedConnections::Park(Connection& connection, const commands::CommandEntry& entry) {
  const commands::Session& session = connection.session();
  HF_CHECK(!connection.parked && session.wait.reason != WaitReason::kNone);
  connection.parked = true;
  const int64_t now_ns = store_.clock().MonotonicNs();
  const bool writes =
      entry.Has(commands::kWrite) || entry.spec->locking == commands::Locking::kExec;
  connection.held.Hold(now_ns, writes);
  connection.held.probed_for = WaitReason::kNone;
  commands::WaitState wait = WaitToSchedule(session, now_ns);
  // A disconnect is reported once, which may have happened while an earlier command was parked.
  if (connection.held.client_ended()) {
    const int64_t grace_ns = RedisWouldHold(connection) ? 0 : HeldCommand::kSurpriseNs;
    wait.deadline_ns = std::min(wait.deadline_ns, now_ns + grace_ns);
  }
  schedule_.Remove(session.id);
  if (!schedule_.Add(session.id, wait, now_ns)) Resume(connection);
}

void ParkedConnections::NoteCompleted(Connection& connection) {
  HF_DCHECK(!connection.parked && connection.held.holds());
  NoteProbeSucceeded(connection);
  connection.held.HasRun();
}

void ParkedConnections::NoteProbeSucceeded(Connection& connection) {
  const WaitReason probed_for = std::exchange(connection.held.probed_for, WaitReason::kNone);
  if (probed_for != WaitReason::kNone) ResumeAll(schedule_.TakeFollowers(probed_for));
}

void ParkedConnections::Forget(Connection& connection) {
  schedule_.Remove(connection.session().id);
  if (connection.resumed) HF_CHECK(std::erase(resumed_, &connection) == 1);
}

void ParkedConnections::Resume(Connection& connection) {
  schedule_.Remove(connection.session().id);
  if (!std::exchange(connection.resumed, true)) resumed_.push_back(&connection);
}

void ParkedConnections::ResumeAfter(Connection& connection, int64_t delay_ns) {
  schedule_.RetryBy(connection.session().id, store_.clock().MonotonicNs() + delay_ns);
}

void ParkedConnections::ResumeDue(int64_t timer_ns) {
  ResumeAll(schedule_.TakeDue(store_.clock().MonotonicNs(), timer_ns));
}

void ParkedConnections::ResumeAll(const std::vector<RetrySchedule::Due>& due) {
  for (const RetrySchedule::Due& each : due) {
    Connection* connection = connections_.Find(each.id);
    // It has gone on before its ResumeAfter was due, and has then moved to another thread.
    if (connection == nullptr) continue;
    connection->held.probed_for = each.probed_for;
    Resume(*connection);
  }
}

std::vector<Connection*> ParkedConnections::TakeResumed() { return std::exchange(resumed_, {}); }

bool ParkedConnections::Unpark(Connection& connection) {
  HF_DCHECK(connection.resumed);
  connection.resumed = false;
  if (Abandoned(connection)) {
    connection.broken = true;
    return false;
  }
  const commands::Session& session = connection.session();
  if (connection.parked &&
      (IsReadingColdKeys(session) || session.wait.reason == WaitReason::kForwarded))
    return false;
  schedule_.Remove(connection.session().id);
  connection.parked = false;
  return true;
}

void ParkedConnections::NotePeerGone(Connection& connection) {
  if (!connection.parked) return;
  const int64_t now_ns = store_.clock().MonotonicNs();
  connection.held.ClientEnded(now_ns);
  connection.broken |= Abandoned(connection);
  // The command may still run for a while, and is checked again after that.
  if (!connection.broken)
    schedule_.RetryBy(connection.session().id, now_ns + HeldCommand::kSurpriseNs);
}

void ParkedConnections::CheckForTlsClose(Connection& connection) {
  HF_DCHECK(connection.channel() != nullptr);
  if (!connection.channel()->LookAhead()) NotePeerGone(connection);
}

bool ParkedConnections::ContinueWithoutReplies(Connection& connection) {
  const bool is_paused = connection.flow.pause != FlowState::Pause::kNone;
  if ((!connection.parked && !connection.resumed && !is_paused) || connection.closing ||
      connection.output().InPartialReply())
    return false;
  connection.StopTalking();
  if (is_paused) connection.DropOutput();
  NotePeerGone(connection);
  return !connection.broken;
}

bool ParkedConnections::Abandoned(Connection& connection) const {
  const commands::Session& session = connection.session();
  if (session.shared.Leaves()) return true;
  if (connection.output().InPartialReply()) return false;  // A failed send ends it.
  // The leader runs a forwarded command at once, unless it has reported that the command blocks.
  if (session.wait.reason == WaitReason::kForwarded)
    return connection.held.client_ended() && session.shared.blocked.load(std::memory_order_relaxed);
  return connection.held.client_ended() && !IsRunningScript(session) &&
         connection.held.GivenUp(store_.clock().MonotonicNs(), RedisWouldHold(connection));
}

// Returns true if Redis would hold the command back too, and would drop it with its connection.
bool ParkedConnections::RedisWouldHold(Connection& connection) const {
  const commands::Session& session = connection.session();
  // A blocking command whose retry has to wait for another reason is still blocked.
  if (session.deferred != nullptr && session.deferred->waits()) return true;
  switch (session.wait.reason) {
    case WaitReason::kKeys:
    case WaitReason::kReplicas:
    case WaitReason::kLogSync:
      return true;
    case WaitReason::kNone:
    case WaitReason::kColdKeys:
    case WaitReason::kOtherThread:
    case WaitReason::kForwarded:
    case WaitReason::kReader:
      return false;
    case WaitReason::kPause:
    case WaitReason::kLogBacklog:
    case WaitReason::kDiskSpace:
    case WaitReason::kMemory:
    case WaitReason::kScript:
    case WaitReason::kLeader:
    case WaitReason::kSubscribers:
      break;
  }
  // Redis would have completed a command that began before the pause.
  return !connection.held.has_begun &&
         store_.clients().PausedAt(store_.clock().MonotonicMs()) != commands::PauseMode::kNone;
}

}  // namespace holdfast::server
