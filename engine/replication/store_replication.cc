#include "engine/replication/store_replication.h"

#include <fmt/core.h>

#include <string>
#include <utility>

#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/persistence/store_persistence.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {

StoreReplication::StoreReplication(Execution& execution, StorePersistence& persistence,
                                   Callbacks callbacks)
    : execution_(execution),
      core_(execution.core()),
      persistence_(persistence),
      callbacks_(std::move(callbacks)),
      guard_(execution, persistence),
      history_(core_, guard_),
      replicas_(core_, persistence, history_),
      failover_(core_, replicas_),
      control_(core_.position(), core_.role() != nullptr),
      link_(execution, persistence, control_, guard_, failover_,
            {.changed = [this] { OnRoleChange(); }, .make_screen = callbacks_.make_screen}) {
  core_.feed().set_deliver([this] { replicas_.Deliver(); });
  if (core_.role() == nullptr) control_.Configure(ConfiguredPrimary());
}

std::optional<commands::Endpoint> StoreReplication::ConfiguredPrimary() const {
  const std::vector<std::string> words = core_.config().Words("replicaof");
  if (words.empty()) return std::nullopt;
  return commands::Endpoint{words[0], static_cast<uint16_t>(ParseInteger(words[1]).value_or(0))};
}

void StoreReplication::Prepare() {
  HF_CHECK(core_.loading());
  const PrimaryPosition position = core_.position().Get().position;
  const std::optional<commands::Endpoint> primary =
      core_.role() != nullptr ? position.primary : ConfiguredPrimary();
  if (primary)
    core_.Report(LogLevel::kNotice, fmt::format("Replication: the primary is {}", primary->Text()));
  if (!primary && position.incomplete) {
    link_.interrupted_sync().CompleteAtStart();
  }
  if (core_.role() == nullptr) PrepareStream(primary.has_value());
  if (!primary) core_.position().ForgetOffset();
  core_.position().set_listener([this] { OnRoleChange(); });
  config::Config& config = core_.config();
  subscriptions_.push_back(config.AfterChange({"replicaof"}, [this](const config::Config&) {
    if (core_.role() == nullptr) Follow(ConfiguredPrimary());
  }));
  subscriptions_.push_back(config.AfterChange({"min-replicas-to-write", "min-replicas-max-lag",
                                               "replica-read-only", "replica-serve-stale-data"},
                                              [this](const config::Config&) { UpdateVerdict(); }));
  OnRoleChange();
}

void StoreReplication::PrepareStream(bool has_primary) {
  for (const commands::CommandEntry* entry : core_.table().commands()) {
    // The stream has these under their original names in Redis too.
    const bool is_control = entry->spec->group == commands::Group::kConnection ||
                            entry->spec->group == commands::Group::kTransactions ||
                            entry->spec->name == "replconf";
    if (entry->renamed() && !is_control) core_.feed().AddName(entry->spec->name, entry->name);
  }
  history_.Open(has_primary, /*has_files=*/persistence_.directory().catalog() != nullptr);
  if (guard_.began_as_copy()) control_.NoteSynchronized();
  if (control_.IsUnsynchronized()) control_.NoteEmpty(!PresenceIn(execution_).any());
}

void StoreReplication::Start() {
  started_ = true;
  OnRoleChange();
}

void StoreReplication::Tick() {
  if (!started_) return;
  replicas_.Tick();
  failover_.Tick();
  // A primary keeps the need until it becomes a replica. A failover has to resume the stream first.
  if (core_.write_verdict().HasPrimary() && failover_.state() == commands::FailoverState::kNone &&
      persistence_.damage_repair().TakeNeedForFullSync() && control_.RequestFullSync()) {
    core_.Report(LogLevel::kWarning, "Replication: keys are damaged, so the data is copied again");
    OnRoleChange();
  }
  history_.ProtectOffset();
  migrations_.CloseIdle(core_.clock().MonotonicMs());
  if (core_.config().Integer("min-replicas-to-write") > 0) UpdateVerdict();
}

void StoreReplication::Stop() {
  subscriptions_.clear();
  link_.Stop();
  replicas_.Stop();
}

void StoreReplication::OnRoleChange() {
  if (core_.role() != nullptr) control_.FollowCluster(/*drops_request=*/false);
  UpdateVerdict();
  if (started_ && (control_.IsReplica() || !control_.Settled())) link_.Start();
  core_.feed().progress().Notify();
}

void StoreReplication::UpdateVerdict() {
  const config::Config& config = core_.config();
  bool is_replica = false;
  {
    const MutexLock lock(mutex_);
    was_settled_ = control_.Settled().has_value();
    is_replica = control_.IsReplica();
    const commands::LinkFigures link = control_.Figures();
    const bool standalone = core_.role() == nullptr;
    const int64_t wanted =
        config.Integer("min-replicas-max-lag") > 0 ? config.Integer("min-replicas-to-write") : 0;
    WriteVerdict& verdict = core_.write_verdict();
    verdict.Set(WriteVerdict::kLacksReplicas,
                standalone && !is_replica && wanted > 0 && replicas_.CountGood() < wanted);
    // The stream must have the first write of a new primary, and the last one of a demoted primary.
    if (standalone && !is_replica && !link.incomplete) core_.feed().Promote();
    if (link.incomplete) verdict.Set(WriteVerdict::kIncomplete, true);
    // Clients retry after LOADING, so that is the only refusal until such a promotion has ended.
    const bool loads_for_promotion =
        standalone && is_replica && !link.primary && verdict.IsIncomplete();
    const bool refuses_as_replica = is_replica && !loads_for_promotion;
    verdict.Set(WriteVerdict::kReadOnlyReplica,
                refuses_as_replica && config.Bool("replica-read-only"));
    verdict.Set(WriteVerdict::kHasPrimary, is_replica);
    verdict.Set(WriteVerdict::kLacksPrimary, standalone && refuses_as_replica &&
                                                 link.state != commands::LinkState::kStreaming &&
                                                 !config.Bool("replica-serve-stale-data"));
    // A replica that hides stale data has Redis's refusal for having none.
    const bool lacks_data = control_.AwaitsFirstSync() && !verdict.HidesData();
    verdict.Set(WriteVerdict::kIncomplete, link.incomplete || loads_for_promotion || lacks_data);
    if (std::exchange(is_replica_, is_replica) == is_replica) return;
  }
  if (is_replica) return callbacks_.became_replica();
  core_.Report(LogLevel::kNotice, "Replication has ended, and this store is a primary");
}

bool StoreReplication::Follow(const std::optional<commands::Endpoint>& primary) {
  if (!control_.Request(primary)) return false;
  if (primary)
    core_.Report(LogLevel::kNotice, fmt::format("Replication: the primary is {}", primary->Text()));
  OnRoleChange();
  return true;
}

void StoreReplication::CheckForData(keyspace::LockedShards& locks) {
  if (!control_.IsUnsynchronized()) return;
  control_.NoteEmpty(!PresenceIn(execution_, locks).any());
  UpdateVerdict();
}

// A client that has been told OK must find the store writable, so the verdict has to be current
// too.
std::optional<uint64_t> StoreReplication::Settled() const {
  const MutexLock lock(mutex_);
  return was_settled_ ? control_.Settled() : std::nullopt;
}

commands::ReplicationFigures StoreReplication::Figures() const {
  commands::ReplicationFigures figures;
  figures.failover = failover_.state();
  figures.link = control_.Figures();
  figures.backlog = core_.feed().Figures();
  figures.cached_links = migrations_.size();
  replicas_.AddFigures(figures);
  return figures;
}

void StoreReplication::ResetCounters() {
  control_.UpdateFigures([](commands::LinkFigures& figures) { figures.input_bytes = 0; });
  replicas_.ResetCounters();
}

Status StoreReplication::Serve(commands::Session& session,
                               const std::optional<commands::ResumeRequest>& resume) {
  if (failover_.state() != commands::FailoverState::kNone)
    return MakeError(ErrorCode::kUnavailable, "NOMASTERLINK Can't SYNC while failing over");
  const commands::LinkFigures link = control_.Figures();
  if (core_.role() == nullptr && link.primary && link.state != commands::LinkState::kStreaming) {
    return MakeError(ErrorCode::kUnavailable,
                     "NOMASTERLINK Can't SYNC while not connected with my master");
  }
  return replicas_.Serve(session, resume);
}

void StoreReplication::Acknowledge(uint64_t session_id, uint64_t offset, uint64_t synced_offset) {
  replicas_.Acknowledge(session_id, offset, synced_offset);
  if (core_.config().Integer("min-replicas-to-write") > 0) UpdateVerdict();
  core_.feed().progress().Notify();
  core_.log().progress().Notify();  // WAITAOF may wait for the log and for replicas at once.
}

std::optional<uint64_t> StoreReplication::ChangesEnd() const { return core_.feed().ChangesEnd(); }

void StoreReplication::RequestAcknowledgements(bool synced) {
  replicas_.RequestAcknowledgements(synced);
}

Result<std::unique_ptr<commands::Link>> StoreReplication::Connect(
    const commands::Endpoint& endpoint, const commands::IoTimeout& io_timeout) {
  if (std::unique_ptr<commands::Link> kept = migrations_.Take(endpoint)) return kept;
  commands::Dialer* dialer = core_.parts().dialer;
  if (dialer == nullptr) return MakeError(ErrorCode::kUnavailable, "the store has no network");
  return dialer->Dial(endpoint, core_.config().Bool("tls-cluster"), io_timeout);
}

void StoreReplication::KeepLink(const commands::Endpoint& endpoint,
                                std::unique_ptr<commands::Link> link) {
  migrations_.Keep(endpoint, std::move(link), core_.clock().MonotonicMs());
}

}  // namespace holdfast
