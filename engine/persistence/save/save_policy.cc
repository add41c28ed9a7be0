#include "engine/persistence/save/save_policy.h"

#include <algorithm>
#include <utility>

#include "aof/write/log_front.h"
#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/config/value_text.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/support/thread_cpu.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

constexpr int64_t kOneMillisecondNs = 1'000'000;
constexpr int64_t kOneSecondNs = 1000 * kOneMillisecondNs;

// After each failure, the delay before the next save that the log calls for doubles.
constexpr int64_t kFirstBackoffNs = 60 * kOneSecondNs;
constexpr int64_t kFirstBaseBackoffNs = 100 * kOneMillisecondNs;
constexpr int64_t kMaxBackoffFactor = 60;
// The `save` rules retry after a short, fixed delay, as in Redis, because writes are refused until
// a snapshot succeeds.
constexpr int64_t kSnapshotRetryNs = 5 * kOneSecondNs;

// A log without changes consists of its header and one or two empty frames.
constexpr uint64_t kUntouchedLogBytes = 256;

// A snapshot may need as much disk space as the log that it replaces.
bool SnapshotMayNotFitLater(uint64_t log_bytes, std::optional<uint64_t> free_bytes) {
  constexpr uint64_t kShareOfFreeSpace = 3;
  if (log_bytes < uint64_t{config::kUsualRewriteMinBytes}) return false;
  return free_bytes && log_bytes > *free_bytes / kShareOfFreeSpace;
}

}  // namespace

SavePolicy::Baseline SavePolicy::TakeBaseline(Core& core, const DataDirectory& directory) {
  return {.changes = core.statistics().Sum().changes,
          .dirtied_bytes = core.keyspace().dirtied_bytes().total(),
          .meter = ReplayMeter(core).Read(directory.tier())};
}

SavePolicy::SavePolicy(Core& core, const DataDirectory& directory)
    : core_(core),
      directory_(directory),
      last_success_ns_(core.clock().MonotonicNs()),
      replay_meter_(core) {}

void SavePolicy::RecordReplay(uint64_t commands, uint64_t bytes, int64_t took_ns) {
  HF_CHECK(core_.loading() && replayed_commands_ == 0);
  replayed_commands_ = commands;
  if (!directory_.has_tier()) return;
  replay_ns_ = took_ns;
  LogLength length = replay_meter_.SinceCut(directory_.tier());
  length.bytes = bytes;
  length.changes = commands;
  replay_estimate_.Learn(length, took_ns);
}

void SavePolicy::RecordStart() {
  started_ns_ = core_.clock().MonotonicNs();
  pacer_.RecordStart(ReadForPacer());
}

void SavePolicy::RecordEnd() {
  HF_CHECK(successes_ + consecutive_failures_ <= attempts_);
  last_duration_seconds_ = SecondsSince(started_ns_);
  pacer_.RecordEnd(ReadForPacer());
  ++attempts_;
}

void SavePolicy::RecordSuccess(Baseline baseline) {
  RecordEnd();
  ++successes_;
  ForgetFailures();
  last_success_ns_ = core_.clock().MonotonicNs();
  changes_at_save_ = baseline.changes;
  dirtied_bytes_at_save_ = baseline.dirtied_bytes;
  replayed_commands_ = 0;
  replay_ns_ = 0;
  replay_meter_.Restart(std::move(baseline.meter));
}

void SavePolicy::RecordFailure(bool log_needs_base) {
  HF_CHECK((consecutive_failures_ == 0) == (backoff_ns_ == 0));
  RecordEnd();
  ++consecutive_failures_;
  const int64_t first_ns = log_needs_base ? kFirstBaseBackoffNs : kFirstBackoffNs;
  backoff_ns_ = std::clamp(2 * backoff_ns_, first_ns, kMaxBackoffFactor * first_ns);
  failed_at_ns_ = core_.clock().MonotonicNs();
}

void SavePolicy::RecordAbort() { RecordEnd(); }

void SavePolicy::ForgetFailures() {
  consecutive_failures_ = 0;
  backoff_ns_ = 0;
}

void SavePolicy::SetSaveAtStop(SaveAtStop mode) { save_at_stop_ = mode; }

bool SavePolicy::SnapshotDue() const {
  // Without a tier, either the log has every change or the store persists nothing.
  if (!directory_.has_tier()) return false;
  if (FailedWithin(kSnapshotRetryNs)) return false;
  // Refused writes make no changes, so no rule would ever trigger the snapshot that they wait for.
  if (core_.write_verdict().AwaitsSnapshot()) return true;
  const auto changes = static_cast<int64_t>(core_.statistics().Sum().changes - changes_at_save_) +
                       (has_unlisted_data_ ? 1 : 0);
  if (changes <= 0) return false;
  const int64_t elapsed_seconds = SecondsSince(last_success_ns_);
  const auto rules = core_.config().SavePoints();
  return std::ranges::any_of(rules, [&](const config::SavePoint& rule) {
    return changes >= rule.changes && elapsed_seconds > rule.seconds;
  });
}

bool SavePolicy::LogTooLong(std::optional<uint64_t> free_bytes, uint64_t longest_log) const {
  if (UsesSizeRule()) return ExceedsSizeRule();
  return (ReplayTakesTooLong() && MayUseCpuForSnapshot()) ||
         SnapshotMayNotFitLater(LogBytes(), free_bytes) || LogBytes() > longest_log ||
         directory_.tier()->live_tier().CheckpointIsStale();
}

// Without a tier, a rewrite costs as much as the whole data set, so the log may grow in proportion
// to it. With a tier, Redis's size rule applies only if the configuration asks for it.
bool SavePolicy::UsesSizeRule() const {
  const config::Config& config = core_.config();
  return !directory_.has_tier() || config.Integer("max-replay-time") == 0 ||
         config.Integer("auto-aof-rewrite-percentage") != config::kUsualRewritePercentage ||
         config.Integer("auto-aof-rewrite-min-size") != config::kUsualRewriteMinBytes;
}

bool SavePolicy::ExceedsSizeRule() const {
  HF_CHECK(core_.log().writer() != nullptr);
  const config::Config& config = core_.config();
  const auto percentage = static_cast<uint64_t>(config.Integer("auto-aof-rewrite-percentage"));
  const auto min_bytes = static_cast<uint64_t>(config.Integer("auto-aof-rewrite-min-size"));
  if (percentage == 0) return false;
  const aof::LogStats stats = core_.log().writer()->Stats();
  if (stats.current_bytes < min_bytes) return false;
  const uint64_t base = std::max<uint64_t>(stats.base_bytes, 1);
  return stats.current_bytes >= base && (stats.current_bytes - base) * 100 / base >= percentage;
}

bool SavePolicy::ReplayTakesTooLong() const {
  HF_CHECK(directory_.has_tier());
  const int64_t limit_ns = core_.config().Integer("max-replay-time") * kOneMillisecondNs;
  if (replay_ns_ >= limit_ns) return true;
  return replay_estimate_.CallsForSnapshot(
      LengthOfLog(core_.statistics().Sum().changes), limit_ns,
      {.since_ns = core_.clock().MonotonicNs() - last_success_ns_,
       .took_ns = std::max<int64_t>(last_duration_seconds_, 0) * kOneSecondNs});
}

// A node of a cluster also replays its log after it has lost the leadership, while clients wait.
bool SavePolicy::MayUseCpuForSnapshot() const {
  if (core_.config().IsSet("max-replay-time") || core_.role() != nullptr) return true;
  const uint64_t memory_bytes = core_.keyspace().budget().used();
  const int64_t limit_ns = core_.config().Integer("max-replay-time") * kOneMillisecondNs;
  const SnapshotPacer::Reading now = ReadForPacer();
  return SnapshotPacer::IsTooLongToWait(LogBytes(), memory_bytes) || pacer_.Allows(now) ||
         pacer_.SpillsPayForSnapshot(now, memory_bytes, limit_ns) ||
         pacer_.DeletionsPayForSnapshot(now, limit_ns);
}

SnapshotPacer::Reading SavePolicy::ReadForPacer() const {
  const ColdTier::Work work =
      directory_.has_tier() ? directory_.tier()->WorkDone() : ColdTier::Work();
  return {.now_ns = core_.clock().MonotonicNs(),
          .thread_cpu_ns = ThreadCpuNs(),
          .tier_cpu_ns = work.cpu_ns,
          .landed_bytes = work.landed_bytes,
          .dropped_bytes = work.dropped_bytes};
}

LogLength SavePolicy::LengthOfLog(uint64_t changes) const {
  LogLength length = replay_meter_.SinceCut(directory_.tier());
  length.bytes = LogBytes();
  length.changes = replayed_commands_ + changes - std::min(changes, changes_at_save_);
  return length;
}

int64_t SavePolicy::EstimatedReplayNs(uint64_t changes) const {
  if (core_.loading() || core_.log().active() == nullptr) return 0;
  LogLength length = LengthOfLog(changes);
  // A value is counted at each use, but a replay has to read it only once.
  length.resident_bytes = std::min(length.resident_bytes, core_.keyspace().budget().used());
  // The number of commands in a rewritten log is not known, so this assumes that they are short.
  constexpr uint64_t kBytesOfShortCommand = 80;
  if (!directory_.has_tier() && successes_ > 0)
    length.changes += core_.log().writer()->Stats().base_bytes / kBytesOfShortCommand;
  const int64_t since_ns = core_.clock().MonotonicNs() - last_success_ns_;
  return std::max(replay_ns_, replay_estimate_.NsWithSpills(length, since_ns));
}

// A store with a log takes a final snapshot so that the next start has nothing to replay. A store
// without a log takes it only if `save` rules or SHUTDOWN SAVE ask for persistence.
bool SavePolicy::SavesAtStop() const {
  if (!directory_.has_tier() || save_at_stop_ == SaveAtStop::kNo) return false;
  if (core_.log().active() != nullptr || save_at_stop_ == SaveAtStop::kYes) return true;
  return !core_.config().SavePoints().empty();
}

// A store without persistence never gets a data set in this way. One that a client has saved is
// replaced only to free disk space or to repair damage, for which its files have to go.
bool SavePolicy::ListsUnrequestedCheckpoint(bool is_for_copy) const {
  HF_CHECK(directory_.has_tier());
  if (core_.log().active() != nullptr || save_at_stop_ == SaveAtStop::kYes ||
      config::PersistsByItself(core_.config()))
    return true;
  const aof::Manifest manifest = directory_.catalog()->manifest();
  return !is_for_copy &&
         (manifest.base || !manifest.checkpoints.empty() || !manifest.incremental.empty());
}

bool SavePolicy::NeedsSnapshotAtStop() const {
  if (!SavesAtStop()) return false;
  if (core_.log().active() != nullptr) return LogBytes() > kUntouchedLogBytes;
  return has_unlisted_data_ || core_.statistics().Sum().changes > changes_at_save_;
}

bool SavePolicy::HasUnsavedChanges(uint64_t changes) const {
  return replayed_commands_ > 0 || changes > changes_at_save_;
}

void SavePolicy::FillFigures(uint64_t changes, bool running, commands::LogFigures& figures) const {
  figures.changes_since_save = changes - std::min(changes, changes_at_save_);
  const uint64_t dirtied_bytes = core_.keyspace().dirtied_bytes().total();
  figures.dirtied_bytes_since_save =
      dirtied_bytes - std::min(dirtied_bytes, dirtied_bytes_at_save_);
  figures.replay_ms = static_cast<uint64_t>(EstimatedReplayNs(changes) / kOneMillisecondNs);
  figures.last_rewrite_seconds = last_duration_seconds_;
  if (running) figures.current_rewrite_seconds = SecondsSince(started_ns_);
  figures.failed_rewrites = consecutive_failures_;
  figures.rewrites = attempts_;
}

int64_t SavePolicy::SecondsSince(int64_t then_ns) const {
  return (core_.clock().MonotonicNs() - then_ns) / kOneSecondNs;
}

bool SavePolicy::FailedWithin(int64_t interval_ns) const {
  return consecutive_failures_ > 0 && core_.clock().MonotonicNs() - failed_at_ns_ < interval_ns;
}

uint64_t SavePolicy::LogBytes() const {
  HF_CHECK(core_.log().writer() != nullptr);
  return core_.log().writer()->Stats().current_bytes;
}

}  // namespace holdfast
