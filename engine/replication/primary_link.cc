#include "engine/replication/primary_link.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/core/change_feed.h"
#include "engine/core/data_set_id.h"
#include "engine/execution/execution.h"
#include "engine/replication/data_set_guard.h"
#include "engine/replication/failover.h"
#include "engine/replication/full_sync.h"
#include "engine/replication/primary_connection.h"
#include "engine/replication/primary_writer.h"
#include "engine/replication/stream_follower.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr std::chrono::milliseconds kFirstRetryDelay{50};
constexpr std::chrono::milliseconds kLongestConnectDelay{1000};
// A full synchronization is expensive for the primary, so one that fails is repeated less often.
constexpr std::chrono::milliseconds kLongestSyncDelay{30'000};
constexpr std::chrono::milliseconds kLongestRepairDelay{60'000};

}  // namespace

PrimaryLink::PrimaryLink(Execution& execution, StorePersistence& persistence, LinkControl& control,
                         DataSetGuard& guard, Failover& failover, Callbacks callbacks)
    : execution_(execution),
      core_(execution.core()),
      persistence_(persistence),
      control_(control),
      guard_(guard),
      failover_(failover),
      callbacks_(std::move(callbacks)) {}

void PrimaryLink::Start() {
  const MutexLock lock(mutex_);
  if (thread_.joinable() || control_.closing()) return;
  if (const Status started = StartThread(thread_, [this] { Loop(); }); !started)
    control_.UpdateFigures([&started](auto& figures) { figures.error = started.error().message; });
}

void PrimaryLink::Stop() {
  control_.Close();
  std::thread thread;
  {
    const MutexLock lock(mutex_);
    thread = std::move(thread_);
  }
  if (thread.joinable()) thread.join();
}

void PrimaryLink::Loop() {
  NameThisThread("primary-link");
  PrimaryWriter writer(execution_, [this] { return !control_.Settled(); });
  while (const std::optional<LinkControl::Job> job = control_.AwaitJob()) {
    if (!writer.Begin()) {
      control_.FollowCluster(/*drops_request=*/true);
      core_.feed().progress().Notify();
      control_.Sleep(*job, kFirstRetryDelay);
    } else if (!job->settled) {
      const Status settled = Settle(*job, writer);
      control_.EndChanges();
      callbacks_.changed();
      if (!settled) control_.Sleep(*job, kFirstRetryDelay);
    } else {
      const Error error = Follow(*job, writer);
      ReportEnd(*job, error);
      control_.EndChanges();
      callbacks_.changed();
      control_.Sleep(*job, retry_delay_);
    }
  }
}

Status PrimaryLink::Settle(const LinkControl::Job& job, PrimaryWriter& writer) {
  if (!control_.BeginChanges(job)) return {};
  if (!job.primary && writer.position().incomplete)
    HF_TRY_STATUS(interrupted_sync_.CompleteForPromotion(job, writer));
  const PrimaryWriter::Waiting waiting = [&](std::string_view) { return control_.IsCurrent(job); };
  PrimaryPosition position = writer.position();
  if (job.primary) {
    HF_CHECK(core_.role() != nullptr);
    position.primary = job.primary;
    HF_TRY_STATUS(writer.Record(position, waiting));
  } else if (core_.role() != nullptr) {
    HF_TRY_STATUS(writer.Record({}, waiting));
  } else {
    core_.position().ForgetOffset();
  }
  control_.Settle(job, writer.log_position());
  return {};
}

// A former primary offers its own position to its new primary. That position is known only when the
// writes that it has admitted are done.
Status PrimaryLink::EndOwnStream(const LinkControl::Job& job, PrimaryWriter& writer) {
  constexpr int kLongestWaitMs = 2000;
  if (core_.role() != nullptr || core_.feed().follows()) return {};
  const auto is_quiet = [this] {
    return core_.write_verdict().HasPrimary() && core_.log().running_writers() == 0;
  };
  bool quiet = is_quiet();
  for (int i = 0; i < kLongestWaitMs && !quiet && control_.IsCurrent(job); ++i) {
    control_.Sleep(job, std::chrono::milliseconds(1));
    quiet = is_quiet();
  }
  if (!control_.BeginChanges(job)) return MakeError(ErrorCode::kUnavailable, "cancelled");
  if (!quiet) core_.feed().Reset("this store has become a replica while a write was running");
  if (const PrimaryPosition own = core_.feed().Demote(); !own.id.empty()) core_.position().Set(own);
  control_.EndChanges();
  HF_CHECK(writer.Begin());
  return {};
}

// A primary writes a whole RDB file for each PSYNC, so a stream that was refused is not requested
// again.
Result<SyncOffer> PrimaryLink::Connect(const LinkParts& parts) {
  const bool may_resume =
      !data_differs_ && (parts.job.may_resume || full_sync_job_ == parts.job.number);
  const bool promotes = failover_.state() == commands::FailoverState::kInProgress;
  const Status opened = parts.connection.Open();
  if (opened && refusal_ && refusal_->job == parts.job.number && !control_.IsOrdered() &&
      guard_.AtRisk().any() && parts.connection.ShowsStream(refusal_->stream_id)) {
    has_refused_ = true;
    return std::unexpected(refusal_->error);
  }
  Result<SyncOffer> offer =
      opened ? parts.connection.Start(may_resume ? parts.writer.position() : PrimaryPosition{},
                                      promotes)
             : std::unexpected(opened.error());
  const std::optional<std::string>& answer = parts.connection.psync_answer();
  if (!promotes || !control_.IsCurrent(parts.job)) return offer;
  if (answer) {
    failover_.NoteAnswer(*answer);
  } else {
    failover_.NoteUnreachable(offer.error().message);
  }
  return offer;
}

Error PrimaryLink::Follow(const LinkControl::Job& job, PrimaryWriter& writer) {
  retry_delay_ = std::max(2 * retry_delay_, kFirstRetryDelay);
  if (const Status ended = EndOwnStream(job, writer); !ended) return ended.error();
  interrupted_sync_.CompleteBeforeConnecting(job, writer);
  if (control_.IsUnsynchronized()) {
    control_.NoteEmpty(!PresenceIn(execution_).any());
    callbacks_.changed();
  }
  PrimaryConnection connection(core_, control_, job);
  const LinkParts parts{core_, control_, job, writer, connection};
  Result<SyncOffer> offer = Connect(parts);
  retry_delay_ =
      std::min(retry_delay_, offer && offer->full ? kLongestSyncDelay : kLongestConnectDelay);
  if (!offer) return offer.error();
  if (const Status done = Synchronize(parts, *offer); !done) return done.error();
  reported_error_.clear();
  refusal_.reset();
  control_.NoteSynchronized();
  callbacks_.changed();  // A client that sees the link up must find the data.
  control_.Establish(job);
  callbacks_.changed();
  return Stream(parts);
}

Status PrimaryLink::Synchronize(const LinkParts& parts, const SyncOffer& offer) {
  if (offer.full) {
    FullSync sync(parts, persistence_, guard_, offer, callbacks_.make_screen());
    Status done = sync.Run();
    if (!sync.objection().empty())
      return std::unexpected(Refuse(parts, offer.id, sync.objection()));
    HF_TRY_STATUS(std::move(done));
    full_sync_job_ = parts.job.number;
    data_differs_ = false;
    return {};
  }
  if (!control_.BeginChanges(parts.job)) return MakeError(ErrorCode::kUnavailable, "cancelled");
  guard_.Inherit(parts.job.primary.value_or(commands::Endpoint{}), offer.id, /*replaces=*/false);
  PrimaryPosition position = parts.writer.position();
  position.id = offer.id;  // The primary has a new ID after a failover.
  HF_TRY_STATUS(parts.writer.Record(
      position, [&parts](std::string_view reason) { return KeepWaiting(parts, reason); }));
  if (core_.role() == nullptr) core_.feed().Follow(position);
  core_.Report(LogLevel::kNotice,
               fmt::format("Replication: resumed the stream at offset {}", position.offset));
  return {};
}

// The next leader of a cluster must refuse a primary without an identity too, although that may
// have keys by then. It learns of the refusal from the ID in the position.
Error PrimaryLink::Refuse(const LinkParts& parts, const std::string& stream_id,
                          std::string_view objection) {
  guard_.NoteStopped(parts.job.primary.value_or(commands::Endpoint{}));
  const bool is_node = core_.role() != nullptr;
  PrimaryPosition position = parts.writer.position();
  if (is_node && DataSetOf(stream_id).empty() && !position.incomplete &&
      control_.BeginChanges(parts.job)) {
    position.id =
        NewStreamId(core_.random(), NewDataSet(DataSetOrigin::kStoppedLink, core_.random()));
    static_cast<void>(parts.writer.Record(
        position, [&parts](std::string_view reason) { return KeepWaiting(parts, reason); }));
  }
  const std::string_view advice =
      is_node ? "To keep that data, use REPLICAOF NO ONE"
              : "To keep that data, use REPLICAOF NO ONE and make the primary follow this server. "
                "If Sentinel watches them, stop the primary instead";
  Error error{ErrorCode::kDenied,
              fmt::format("{}, so this replica keeps its data. {}. To give that data up, repeat "
                          "REPLICAOF with the primary's address",
                          objection, advice)};
  refusal_ = Refusal{.job = parts.job.number, .stream_id = stream_id, .error = error};
  has_refused_ = true;
  return error;
}

// A command that fails shows that the data differs from the primary's, which a full synchronization
// repairs. If that happens again and again, the synchronizations become rarer.
Error PrimaryLink::Stream(const LinkParts& parts) {
  const uint64_t first_offset = parts.writer.position().offset;
  const int64_t started_ms = core_.clock().MonotonicMs();
  Error error = StreamFollower(parts, *execution_.services().persistence).Run();
  parts.writer.ReportSkipped();
  if (parts.writer.position().offset != first_offset) retry_delay_ = kFirstRetryDelay;
  if (!parts.writer.TakeDataDiffers()) return error;
  const std::chrono::milliseconds streamed(core_.clock().MonotonicMs() - started_ms);
  if (streamed > 10 * kLongestRepairDelay) repair_delay_ = {};
  retry_delay_ = repair_delay_ =
      std::clamp(4 * repair_delay_, kFirstRetryDelay, kLongestRepairDelay);
  data_differs_ = true;
  return {ErrorCode::kUnavailable,
          error.message + ". The data differs from the primary's, so it is copied again"};
}

// A failure that repeats itself is written to the server's log only once for each request. Sentinel
// promotes no replica whose link has been down for long, so that time begins again with each
// refusal: the primary then has no newer data of this data set.
void PrimaryLink::ReportEnd(const LinkControl::Job& job, const Error& error) {
  const bool current = control_.IsCurrent(job);
  const int64_t now_ms = core_.clock().MonotonicMs();
  const commands::LinkFigures last = control_.Figures();
  if (!current && !last.error.empty() && last.received_offset > last.applied_offset) {
    core_.Report(
        LogLevel::kWarning,
        fmt::format("Replication: {} bytes of the primary's stream are discarded, because {}",
                    last.received_offset - last.applied_offset, last.error));
  }
  const bool refused = std::exchange(has_refused_, false) && current;
  control_.SetRefused(job, refused);
  control_.UpdateFigures([&](commands::LinkFigures& figures) {
    const bool was_up = current && figures.state == commands::LinkState::kStreaming;
    figures = {.last_input_ms = figures.last_input_ms,
               .down_since_ms = was_up || refused ? now_ms : figures.down_since_ms,
               .error = current ? error.message : "",
               .input_bytes = figures.input_bytes};
  });
  if (!current) {
    retry_delay_ = {};
    return;
  }
  const std::string primary = job.primary.value_or(commands::Endpoint{}).Text();
  if (error.code == ErrorCode::kUnsupported) {
    control_.Halt(job);
    const bool skips = core_.config().Bool("skip-unsupported-types");
    core_.Report(LogLevel::kWarning,
                 fmt::format("Replication from {} has stopped: {}. {}Repeat "
                             "REPLICAOF to try a full synchronization",
                             primary, error.message, skips ? "" : "Nothing was skipped. "));
  } else if (const std::string report = fmt::format("{} {}", job.number, error.message);
             std::exchange(reported_error_, report) != report) {
    core_.Report(
        LogLevel::kWarning,
        fmt::format("Replication from {} {}: {}", primary,
                    refused ? "has stopped" : "is down and will be retried", error.message));
  }
}

}  // namespace holdfast
