#include "engine/replication/failover.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/replication/replica_set.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast {
namespace {

using commands::FailoverState;

bool IsFailoverTarget(const commands::FailoverRequest& request,
                      const commands::ReplicaFigures& replica) {
  if (!request.host) return replica.port > 0 && replica.port <= UINT16_MAX;
  return EqualIgnoringCase(*request.host, replica.address) && request.port == replica.port &&
         replica.port > 0 && replica.port <= UINT16_MAX;
}

Status SetPrimary(Core& core, std::string_view primary) {
  const config::Setting setting[] = {{"replicaof", primary}};
  return core.config().Set(setting, {.own_command = true});
}

}  // namespace

// The checks have the order that they have in Redis.
Status Failover::CheckTarget(const commands::FailoverRequest& request) const {
  const auto refuse = [](const char* text) { return MakeError(ErrorCode::kUnavailable, text); };
  if (state_ != FailoverState::kNone) return refuse("ERR FAILOVER already in progress.");
  if (core_.write_verdict().HasPrimary())
    return refuse("ERR FAILOVER is not valid when server is a replica.");
  const std::vector<commands::ReplicaFigures> replicas = replicas_.List();
  if (replicas.empty()) return refuse("ERR FAILOVER requires connected replicas.");
  if (request.force && (request.timeout_ms == 0 || !request.host))
    return refuse("ERR FAILOVER with force option requires both a timeout and target HOST and IP.");
  if (!request.host) return {};
  const auto target = std::ranges::find_if(
      replicas, [&request](const auto& each) { return IsFailoverTarget(request, each); });
  if (target == replicas.end())
    return refuse("ERR FAILOVER target HOST and PORT is not a replica.");
  if (target->state != "online") return refuse("ERR FAILOVER target replica is not online.");
  return {};
}

Status Failover::Begin(const commands::FailoverRequest& request) {
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(CheckTarget(request));
  request_ = request;
  started_ms_ = core_.clock().MonotonicMs();
  answer_was_lost_ = false;
  state_ = FailoverState::kWaitingForSync;
  core_.clients().HoldWrites(true);
  core_.Report(LogLevel::kNotice, request.host ? fmt::format("FAILOVER requested to {}:{}.",
                                                             *request.host, request.port)
                                               : "FAILOVER requested to any replica.");
  return {};
}

void Failover::Tick() {
  if (state_ != FailoverState::kWaitingForSync) return;
  const MutexLock lock(mutex_);
  if (state_ != FailoverState::kWaitingForSync) return;
  if (core_.log().running_writers() == 0) {
    const uint64_t end = core_.feed().Figures().offset;
    for (const commands::ReplicaFigures& replica : replicas_.List()) {
      if (replica.state == "online" && replica.offset >= end && IsFailoverTarget(request_, replica))
        return HandOver({replica.address, static_cast<uint16_t>(replica.port)});
    }
    core_.feed().AppendAckRequest(/*wants_sync=*/false);
  }
  if (request_.timeout_ms == 0 || core_.clock().MonotonicMs() - started_ms_ < request_.timeout_ms)
    return;
  if (!request_.force) return GiveUp("Replica never caught up before timeout");
  core_.Report(
      LogLevel::kWarning,
      "FAILOVER time out exceeded, failing over. The writes that the target lacks are lost");
  HandOver({request_.host.value_or(""), static_cast<uint16_t>(request_.port)});
}

void Failover::HandOver(const commands::Endpoint& target) {
  HF_CHECK(state_ == FailoverState::kWaitingForSync);
  core_.Report(LogLevel::kNotice, fmt::format("FAILOVER to {} is in progress.", target.Text()));
  state_ = FailoverState::kInProgress;
  if (const Status set = SetPrimary(core_, fmt::format("{} {}", target.host, target.port)); !set)
    GiveUp(set.error().message);
}

// If an answer was lost, the target may be the primary already. Giving up would leave two of them.
void Failover::NoteAnswer(std::string_view reply) {
  const MutexLock lock(mutex_);
  if (state_ != FailoverState::kInProgress) return;
  if (reply.empty()) {
    answer_was_lost_ = true;
  } else if (reply.starts_with('+') || (answer_was_lost_ && reply.contains("sent to a master"))) {
    core_.Report(LogLevel::kNotice, "FAILOVER has succeeded, and this store is a replica.");
    End();
  } else {
    GiveUp("Failover target rejected psync request: " + PrintableExcerpt(reply));
  }
}

void Failover::NoteUnreachable(std::string_view reason) {
  const MutexLock lock(mutex_);
  if (state_ == FailoverState::kInProgress && !answer_was_lost_) GiveUp(reason);
}

bool Failover::Abort(std::string_view reason) {
  const MutexLock lock(mutex_);
  if (state_ == FailoverState::kNone) return false;
  GiveUp(reason);
  return true;
}

void Failover::GiveUp(std::string_view reason) {
  core_.Report(LogLevel::kWarning, fmt::format("FAILOVER aborted: {}", reason));
  if (state_ == FailoverState::kInProgress) static_cast<void>(SetPrimary(core_, "no one"));
  End();
}

void Failover::End() {
  HF_CHECK(state_ != FailoverState::kNone);
  state_ = FailoverState::kNone;
  core_.clients().HoldWrites(false);
}

}  // namespace holdfast
