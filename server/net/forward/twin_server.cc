#include "server/net/forward/twin_server.h"

#include <algorithm>
#include <utility>

#include "engine/commands/cluster_node.h"
#include "engine/commands/sharded_view.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/keyspace.h"
#include "engine/session/tracking.h"
#include "server/net/connection.h"
#include "server/net/forward/groups/routed_commands.h"
#include "server/net/forward/leader_refusals.h"
#include "server/net/forward/resumed_request.h"

namespace holdfast::server {

bool TwinServer::Intercept(const PreparedCommand& command) {
  const std::string_view name = command.args[0];
  if (!connection_.forwarding().has_origin()) {
    if (name == kTwinOpen) Open(command.args);
    return name == kTwinOpen;
  }
  if (name == kTwinBegin) {
    Begin(command.args);
  } else if (!in_batch_) {
    connection_.closing = true;
  } else if (name == kTwinEnd) {
    EndBatch();
  } else if (name == kTwinTransaction) {
    multi_index_ = ran_;
  } else if (result_ == TwinNotice::Kind::kDone && !skips_rest_) {
    connection_.session().reply_mode =
        ran_ < preamble_.unanswered ? commands::ReplyMode::kOff : commands::ReplyMode::kOn;
    if (refusal_.empty() || IsQueueing(command)) return false;
    // The client is told QUEUED for each command, so only EXEC can give it the reason.
    RefuseUnrun(executor_, connection_, command,
                "EXECABORT Transaction discarded because of: " + refusal_);
    Finish(command, Outcome::kReplied);
  }
  return true;
}

bool TwinServer::IsQueueing(const PreparedCommand& command) const {
  return multi_index_ && (command.entry == nullptr || !IsExec(*command.entry));
}

Outcome TwinServer::Queue(const PreparedCommand& command) {
  commands::Session& session = connection_.session();
  ErrorSink sink;
  session.reply_mode = commands::ReplyMode::kOn;
  const Outcome outcome = executor_.Execute(session, command, sink);
  session.reply_mode = commands::ReplyMode::kOff;
  if (refusal_.empty()) refusal_ = sink.text();
  return outcome;
}

bool TwinServer::HoldsPart() {
  commands::Session& session = connection_.session();
  if (!preamble_.needed_slot || session.deferred != nullptr) [[likely]]
    return false;
  groups_.Refresh();
  part_map_version_ = groups_.version();
  session.destination = {.kind = commands::Destination::Kind::kOwnerOfSlot,
                         .slot = *preamble_.needed_slot};
  // The keys of a sealed shard are still counted here, although the target may already serve them.
  const commands::Placement* placement = groups_.placement();
  if (placement != nullptr && placement->is_importing()) return false;  // The executor refuses it.
  const commands::ShardSet sealed = placement != nullptr
                                        ? placement->ShardsIn(keyspace::ShardState::kSealed)
                                        : commands::ShardSet();
  for (size_t shard = 0; shard < sealed.size(); ++shard) {
    if (sealed[shard])
      session.destination.slot = static_cast<uint16_t>(shard * commands::kSlotsPerShard);
  }
  if (groups_.StateOf(session.destination) == keyspace::ShardState::kServed) return false;
  Park(store_.core(), session, commands::WaitReason::kLeader);
  return true;
}

void TwinServer::Open(std::span<const std::string_view> args) {
  std::optional<TwinOpening> opening = DecodeTwinOpening(args);
  if (!opening || opening->cluster_id != store_.services().cluster->cluster_id()) {
    connection_.reply().Error("ERR this node belongs to another cluster");
    connection_.closing = true;
    return;
  }
  connection_.forwarding().SetOrigin(std::move(opening->client_address));
  sender_id_ = opening->sender_id;
  if (!IsOriginAdmitted()) {
    connection_.reply().Error("ERR the slot map does not list the sender's group");
    connection_.closing = true;
    return;
  }
  Notify(TwinNotice::Kind::kGreeting);
}

bool TwinServer::IsOriginAdmitted() {
  const commands::Services& services = store_.services();
  if (!connection_.forwarding().has_origin() || sender_id_ == services.cluster->cluster_id())
    return true;
  groups_.Refresh();
  return commands::AcceptsSender(services, groups_.placement(), sender_id_);
}

void TwinServer::Begin(std::span<const std::string_view> args) {
  std::optional<TwinPreamble> preamble = DecodeTwinPreamble(args);
  if (!preamble || ran_ != 0) {
    connection_.closing = true;
    return;
  }
  if (!IsOriginAdmitted()) return End();
  preamble_ = *std::move(preamble);
  in_batch_ = true;
  if (preamble_.transaction) multi_index_ = 0;
  result_ = TwinNotice::Kind::kDone;
  commands::Session& session = connection_.session();
  session.login = commands::Login::kOnOtherNode;
  session.always_forwards = preamble_.always_forwards;
  if (!preamble_.keeps_watches && !session.watches.empty()) executor_.ResetTransaction(session);
  // WAIT must cover the writes that were acknowledged before this twin existed.
  if (preamble_.has_written && !has_run_any_)
    session.written_position = store_.core().log().Covered();
  // The client may also have written on this node itself, and need not have waited for the commit.
  if (const auto* log = store_.core().log().writer();
      preamble_.has_written && preamble_.is_part && log != nullptr)
    session.written_position = std::max<uint64_t>(session.written_position, log->tail());
  if (preamble_.settings.ApplyTo(session, store_.core().users(), store_.config())) {
    session.consistency = preamble_.settings.consistency;
    return;
  }
  result_ = TwinNotice::Kind::kRefused;
  // The client must not go on listening with the rights of its previous user.
  if (session.subscribed || commands::TrackingFlags(session) != 0) End();
}

void TwinServer::EndBatch() {
  commands::Session& session = connection_.session();
  if (session.transaction.open) executor_.ResetTransaction(session);
  Notify(result_);
  in_batch_ = skips_rest_ = false;
  ran_ = 0;
  multi_index_.reset();
  refusal_.clear();
  preamble_.transaction = false;
  group_notice_ = {};
}

Outcome TwinServer::Finish(const PreparedCommand& command, Outcome outcome) {
  using commands::WaitReason;
  commands::Session& session = connection_.session();
  if (outcome == Outcome::kParked) {
    const WaitReason reason = session.wait.reason;
    if (reason == WaitReason::kLeader) return WaitOrDecline(command);
    const bool blocks = reason == WaitReason::kKeys || reason == WaitReason::kReplicas ||
                        reason == WaitReason::kLogSync;
    if (blocks && in_batch_ && !std::exchange(reported_blocked_, true))
      Notify(TwinNotice::Kind::kBlocked);
    return outcome;
  }
  waiting_since_ns_.reset();
  if (!in_batch_) return outcome;
  has_run_any_ = true;
  if (preamble_.needed_slot) {
    groups_.Refresh();
    if (groups_.placement() != nullptr && groups_.version() == part_map_version_) {
      group_notice_.served_slots =
          commands::FormatSlotRanges(groups_.placement()->ShardsIn(keyspace::ShardState::kServed));
    }
  }
  // The origin checks the later requests again, because it may have been paused meanwhile.
  skips_rest_ = std::exchange(reported_blocked_, false) && command.entry != nullptr &&
                MayBlockOnLeader(*command.entry, command.args);
  if (!IsQueueing(command)) {
    multi_index_.reset();
    refusal_.clear();
  } else if (multi_index_ == ran_ && !session.transaction.open) {
    // This node has refused MULTI, and the commands after it must not run one by one.
    session.transaction.open = session.transaction.failed = true;
  }
  ++ran_;
  if (session.close_after_reply) End();
  return outcome;
}

// A node that has just been elected opens its store in a moment, and a seal ends as soon. In all
// other cases the origin does the waiting, because it can then be sure that the command has not
// run.
Outcome TwinServer::WaitOrDecline(const PreparedCommand& command) {
  constexpr int64_t kLongestWaitNs = 200'000'000;
  commands::Session& session = connection_.session();
  const commands::LeaderView leader = store_.services().cluster->Leader();
  const int64_t now_ns = store_.clock().MonotonicNs();
  if (!waiting_since_ns_) waiting_since_ns_ = now_ns;
  groups_.Refresh();
  const bool may_lead =
      (leader.is_self || (leader.id == 0 && !in_batch_)) && !BelongsToOtherGroup();
  const int64_t until_ns =
      *waiting_since_ns_ + (in_batch_ ? kLongestWaitNs : LeaderWaitNs(store_.config()));
  session.wait.deadline_ns = RetryTimeFor(groups_.StateOf(session.destination), now_ns, until_ns);
  if (may_lead && now_ns < until_ns) return Outcome::kParked;
  waiting_since_ns_.reset();
  if (in_batch_) {
    Decline();
  } else {
    RefuseUnrun(executor_, connection_, command,
                may_lead ? kClusterDownText : commands::kNotLeaderReply);
  }
  return Outcome::kReplied;
}

bool TwinServer::BelongsToOtherGroup() const {
  const commands::Destination& destination = connection_.session().destination;
  if (!groups_.is_sharded()) return false;
  if (destination.kind == commands::Destination::Kind::kRoot)
    return !groups_.placement()->is_root();
  const keyspace::ShardState state = groups_.StateOf(destination);
  return state == keyspace::ShardState::kForeign || state == keyspace::ShardState::kIncoming;
}

void TwinServer::Decline() {
  commands::Session& session = connection_.session();
  EndLocalWait(session);
  result_ = TwinNotice::Kind::kNotLeader;
  if (preamble_.repeats_caching) session.caching_given = false;
  if (!groups_.is_sharded()) return;
  executor_.ReleaseLoads(session);
  group_notice_.map_version = groups_.version();
  if (session.destination.kind == commands::Destination::Kind::kOwnerOfSlot) {
    group_notice_.declined_slot = session.destination.slot;
    group_notice_.owner = groups_.placement()->OwnerOfSlot(session.destination.slot).name;
  }
  if (const ResumedRequest* resumed = connection_.forwarding().resumed.get()) {
    group_notice_.remaining_ms = resumed->RemainingMs(store_.clock().MonotonicNs());
    group_notice_.resumed_args = resumed->args();
  }
}

void TwinServer::End() {
  connection_.closing = true;
  if (connection_.forwarding().has_origin() && !std::exchange(ended_, true))
    Notify(TwinNotice::Kind::kEnded);
}

// Like a reply, a notice is sent once the log covers what the session has done.
void TwinServer::Notify(TwinNotice::Kind kind) {
  if (connection_.output().InPartialReply()) return;  // The twin is ending in the middle of it.
  const commands::Session& session = connection_.session();
  TwinNotice notice{.kind = kind,
                    .session_id = session.id,
                    .ran = ran_,
                    .subscribed = session.subscribed,
                    .watching = !session.watches.empty(),
                    .tracking = commands::TrackingFlags(session) != 0,
                    .has_written = session.written_position != 0};
  if (preamble_.transaction && ran_ > 0)
    notice.settings = SessionSettings::Of(session, store_.config());
  groups_.Refresh();
  if (groups_.is_sharded() && kind >= TwinNotice::Kind::kDone) {
    notice.group = group_notice_;
    notice.group->leads = kind == TwinNotice::Kind::kDone || groups_.LeaderOf({}).is_self;
    if (notice.watching) notice.group->watched_slot = memtable::SlotOf(session.watches.front().key);
  }
  connection_.output().AppendPush(EncodeTwinNotice(notice));
}

}  // namespace holdfast::server
