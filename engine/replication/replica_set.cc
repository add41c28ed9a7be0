#include "engine/replication/replica_set.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

std::string HostOfAddress(const std::string& address) {
  std::string host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return commands::IsHostName(host) ? host : "?";
}

bool HasPassed(int64_t since_ms, int64_t now_ms, int64_t seconds) {
  return (now_ms - since_ms) / 1000 >= seconds;
}

bool IsFollowing(const ReplicaSender& sender) {
  return !sender.finished() && sender.plan().acknowledges && !sender.plan().offer.only_rdb;
}

}  // namespace

// Who sends SYNC or wants only the file is a tool rather than a replica, and gets everything.
SenderPlan ReplicaSet::PlanFor(const commands::Session& session, bool sent_psync) const {
  using config::FieldExpiryFormat;
  using Product = commands::ReplicaOffer::Product;
  SenderPlan plan{
      .session_id = session.id,
      .offer = session.replica_offer ? *session.replica_offer : commands::ReplicaOffer{},
      .acknowledges = sent_psync};
  commands::ReplicaOffer& offer = plan.offer;
  if (offer.address.empty()) offer.address = HostOfAddress(session.connection->PeerAddress());
  offer.only_rdb |= offer.only_functions || (core_.role() != nullptr && !sent_psync);
  const auto format = core_.config().Enum<FieldExpiryFormat>("repl-field-expiry");
  const bool known = offer.product != Product::kUnknown;
  if (offer.only_rdb || !sent_psync) {
    plan.features = kAllFieldFeatures;
  } else if (known || format != FieldExpiryFormat::kAuto) {
    plan.features = kFieldExpiry;
  }
  // Holdfast reads both formats, and only Valkey's keeps every time as it is.
  plan.valkey_format =
      known ? offer.product != Product::kRedis8 : format == FieldExpiryFormat::kValkey;
  if (plan.valkey_format) plan.features = kAllFieldFeatures;
  // Redis does not say whether it has the modules, and without them it skips their commands.
  if (core_.config().Bool("repl-module-types")) plan.features |= kModuleTypes;
  // A tool that only copies the file loses nothing if it cannot load it.
  if (offer.product == Product::kHoldfast || offer.only_rdb || !sent_psync)
    plan.features |= kModuleTypes | kOwnTypes;
  if (offer.product == Product::kHoldfast) plan.features |= kOriginalNames;
  return plan;
}

Status ReplicaSet::Serve(commands::Session& session,
                         const std::optional<commands::ResumeRequest>& resume) {
  // A replica retries each second, and each attempt would write a whole file only to be refused.
  constexpr int64_t kRefusalSeconds = 30;
  HF_CHECK(session.connection != nullptr);
  SenderPlan plan = PlanFor(session, resume.has_value());
  if (core_.role() != nullptr && !plan.offer.only_rdb) {
    return MakeError(ErrorCode::kUnsupported,
                     "ERR a node of a cluster cannot have replicas: add a member instead, or copy "
                     "the data with 'redis-cli --rdb'");
  }
  const int64_t now_ms = core_.clock().MonotonicMs();
  const MutexLock lock(mutex_);
  if (totals_.closing) return MakeError(ErrorCode::kUnavailable, "ERR the store is closing");
  HF_CHECK(!senders_.contains(session.id));
  if (resume && !plan.offer.only_rdb)
    plan.resumed_id = core_.feed().Resume(session.id, plan.features, *resume);
  const bool resumed = !plan.resumed_id.empty();
  const int64_t refused_ms = totals_.refused_at_ms;
  const uint8_t refused_feature = totals_.refused_feature;
  if (!resumed && (plan.features & refused_feature) != refused_feature && refused_ms >= 0 &&
      !HasPassed(refused_ms, now_ms, kRefusalSeconds))
    return MakeError(ErrorCode::kDenied, std::string(ReplicaSender::RefusalFor(refused_feature)));
  plan.socket = session.connection->DuplicateIdleSocket();
  auto sender = std::make_unique<ReplicaSender>(core_, persistence_, totals_, std::move(plan));
  // If the sender's bytes go through this I/O thread, it reads them only after this command.
  if (const Status started = sender->Start(); !started) {
    core_.feed().Detach(session.id);
    return MakeError(started.error().code, "ERR " + started.error().message);
  }
  session.shared.peer_role = commands::PeerRole::kReplica;
  session.shared.no_evict = true;
  session.reply_mode = commands::ReplyMode::kOff;
  ++(resumed ? partial_syncs_ : full_syncs_);
  if (!resumed && resume && resume->id != "?") ++refused_partial_syncs_;
  if (senders_.empty()) last_ping_ms_ = now_ms;
  unused_since_ms_.reset();
  senders_.emplace(session.id, std::move(sender));
  return {};
}

void ReplicaSet::Acknowledge(uint64_t session_id, uint64_t offset, uint64_t synced_offset) {
  const MutexLock lock(mutex_);
  if (const auto found = senders_.find(session_id); found != senders_.end())
    found->second->Acknowledge(offset, synced_offset);
}

int64_t ReplicaSet::Count(uint64_t offset, bool synced) const {
  const MutexLock lock(mutex_);
  return std::ranges::count_if(senders_,
                               [=](const auto& each) { return each.second->Has(offset, synced); });
}

bool ReplicaSet::HasReplicas() const {
  const MutexLock lock(mutex_);
  return std::ranges::any_of(senders_, [](const auto& each) { return IsFollowing(*each.second); });
}

std::vector<commands::ReplicaFigures> ReplicaSet::ListLagging() const {
  const uint64_t end = core_.feed().Figures().offset;
  std::vector<commands::ReplicaFigures> lagging;
  const MutexLock lock(mutex_);
  for (const auto& [id, sender] : senders_) {
    if (IsFollowing(*sender) && !sender->Has(end, /*synced=*/false))
      lagging.push_back(sender->Figures());
  }
  return lagging;
}

// Writes that were admitted before the hold get a second to finish, because one of them may be an
// endless script.
void ReplicaSet::AwaitReplicas(const commands::IoTimeout& io_timeout) {
  using Steady = std::chrono::steady_clock;
  const Steady::time_point start = Steady::now();
  const int64_t deadline_ms = core_.clock().MonotonicMs() + io_timeout.timeout.count();
  {
    const MutexLock lock(mutex_);
    stop_deadlines_ms_.insert(deadline_ms);
  }
  if (!ListLagging().empty())
    core_.Report(LogLevel::kNotice, "Waiting for replicas before shutting down.");
  while (io_timeout.keep_going()) {
    const Steady::duration waited = Steady::now() - start;
    const bool quiet = core_.log().running_writers() == 0 || waited > std::chrono::seconds(1);
    if (waited >= io_timeout.timeout || (quiet && ListLagging().empty())) {
      ReportLagging();
      break;
    }
    if (quiet) core_.feed().AppendAckRequest(/*wants_sync=*/false);
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  const MutexLock lock(mutex_);
  stop_deadlines_ms_.erase(stop_deadlines_ms_.find(deadline_ms));
}

void ReplicaSet::ReportLagging() const {
  const std::vector<commands::ReplicaFigures> lagging = ListLagging();
  for (const commands::ReplicaFigures& replica : lagging) {
    core_.Report(
        LogLevel::kWarning,
        fmt::format("Lagging replica {}:{} has confirmed offset {} of {}, so it may lack "
                    "acknowledged writes",
                    replica.address, replica.port, replica.offset, core_.feed().Figures().offset));
  }
  const size_t count = std::max(List().size(), lagging.size());
  core_.Report(LogLevel::kNotice, fmt::format("{} of {} replicas are in sync when shutting down.",
                                              count - lagging.size(), count));
}

void ReplicaSet::RequestAcknowledgements(bool synced) {
  if (core_.clients().PausedAt(core_.clock().MonotonicMs()) == commands::PauseMode::kNone)
    return core_.feed().AppendAckRequest(synced);
  const MutexLock lock(mutex_);
  deferred_request_ = synced || deferred_request_.value_or(false);
}

void ReplicaSet::Deliver() {
  if (!mutex_.TryLock()) return core_.feed().WakeReaders();
  bool done = true;
  for (const auto& [id, sender] : senders_) done &= sender->TrySend();
  mutex_.Unlock();
  if (!done) core_.feed().WakeReaders();
}

std::vector<commands::ReplicaFigures> ReplicaSet::List() const {
  std::vector<commands::ReplicaFigures> replicas;
  const MutexLock lock(mutex_);
  for (const auto& [id, sender] : senders_) {
    if (!sender->finished()) replicas.push_back(sender->Figures());
  }
  return replicas;
}

int64_t ReplicaSet::CountGood() const {
  const int64_t most_seconds = core_.config().Integer("min-replicas-max-lag");
  const MutexLock lock(mutex_);
  return std::ranges::count_if(senders_, [most_seconds](const auto& each) {
    return each.second->online() && each.second->Figures().lag_seconds <= most_seconds;
  });
}

void ReplicaSet::AddFigures(commands::ReplicationFigures& figures) const {
  figures.good_replicas = CountGood();
  figures.output_bytes = totals_.output_bytes.load(std::memory_order_relaxed);
  figures.replicas = List();
  const MutexLock lock(mutex_);
  if (!stop_deadlines_ms_.empty())
    figures.stop_in_ms =
        std::max<int64_t>(*stop_deadlines_ms_.begin() - core_.clock().MonotonicMs(), 0);
  for (const auto& [id, sender] : senders_) figures.spool_bytes += sender->spool_bytes();
  figures.full_syncs = full_syncs_;
  figures.partial_syncs = partial_syncs_;
  figures.refused_partial_syncs = refused_partial_syncs_;
}

void ReplicaSet::ResetCounters() {
  totals_.output_bytes = 0;
  const MutexLock lock(mutex_);
  full_syncs_ = partial_syncs_ = refused_partial_syncs_ = 0;
}

void ReplicaSet::Tick() {
  const config::Config& config = core_.config();
  const int64_t now_ms = core_.clock().MonotonicMs();
  // The offset stands still during a pause, so that a replica can be seen to have caught up.
  const bool paused = core_.clients().PausedAt(now_ms) != commands::PauseMode::kNone;
  const MutexLock lock(mutex_);
  std::erase_if(senders_, [](const auto& each) { return each.second->finished(); });
  const auto furthest_behind = std::ranges::max_element(
      senders_, {}, [](const auto& each) { return each.second->spool_bytes(); });
  if (furthest_behind != senders_.end()) totals_.furthest_behind = furthest_behind->first;
  if (!senders_.empty() || !core_.log().feeds_replicas()) {
    unused_since_ms_.reset();
  } else {
    const int64_t since_ms = unused_since_ms_.value_or(now_ms);
    const int64_t ttl_seconds = config.Integer("repl-backlog-ttl");
    unused_since_ms_ = since_ms;
    if (ttl_seconds > 0 && HasPassed(since_ms, now_ms, ttl_seconds))
      core_.feed().Reset("the backlog has expired");
  }
  if (paused) return;
  if (const std::optional<bool> synced = std::exchange(deferred_request_, std::nullopt))
    core_.feed().AppendAckRequest(*synced);
  if (!HasPassed(last_ping_ms_, now_ms, config.Integer("repl-ping-replica-period"))) return;
  last_ping_ms_ = now_ms;
  core_.feed().AppendPing();
}

void ReplicaSet::Stop() {
  std::map<uint64_t, std::unique_ptr<ReplicaSender>> senders;  // They are joined without the lock.
  const MutexLock lock(mutex_);
  totals_.closing = true;
  senders.swap(senders_);
}

}  // namespace holdfast
