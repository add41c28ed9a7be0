#include "server/cluster/node/health_monitor.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "aof/write/log_front.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/tier/cold_tier.h"
#include "server/cluster/files/node_files.h"

namespace holdfast::cluster {
namespace {

// A longer gap means that the whole process was paused, which says nothing about the disk.
constexpr int64_t kLongestAssessmentGapMs = 1000;
// A read that has failed for this long counts as damage, such as a bad sector.
constexpr int64_t kFailingReadPatienceMs = 5000;
constexpr int64_t kRequestedSnapshotPauseMs = 1000;
constexpr char kLacksEntries[] =
    "its log was damaged, and it waits for a leader to send the lost entries again; if no leader "
    "can be elected, use `holdfast-server cluster recover` on the node with the newest entry";

// Of several impairments, the worst counts.
void Impair(Health& health, Impairment impairment, std::string reason) {
  if (impairment <= health.impairment) return;
  health.impairment = impairment;
  health.reason = std::move(reason);
}

void ImpairIfStalled(Health& health, const config::Config& config, std::string_view what,
                     int64_t stalled_ms) {
  const int64_t limit_ms = config.Integer("cluster-stall-timeout-ms");
  if (limit_ms == 0 || stalled_ms < limit_ms) return;
  Impair(health, Impairment::kStalled,
         fmt::format("{} for more than {} ms (cluster-stall-timeout-ms)", what, limit_ms));
}

// Any entry may be a deletion, so entries get the room that a standalone store gives to those, but
// never that of the next snapshot or compaction. The store measures its volume often only while
// it has a limit. Otherwise the caller sets the bytes.
EntryRoom RoomForEntries(Store& store, const DiskLedger& ledger) {
  EntryRoom room{.is_being_made = store.log().disk_guard().limit().meter().has_work() &&
                                  !store.log().scheduler().SnapshotsFail()};
  if (ledger.HasLimit()) {
    room.bytes = ledger.ForEntries();
    room.index = ledger.usage().frames;
  } else if (const aof::LogFront* log = store.core().log().writer()) {
    room.index = log->Stats().frames;
  }
  return room;
}

}  // namespace

HealthMonitor::HealthMonitor(const StoreParts& parts,
                             std::function<std::string()> certificate_problem)
    : parts_(parts),
      certificate_problem_(std::move(certificate_problem)),
      checkpoint_check_(parts),
      repair_(parts, checkpoint_check_),
      log_files_(parts),
      assessed_ms_(parts.clock->MonotonicMs()) {}

Status HealthMonitor::Start() {
  log_files_.OpenReserve();
  return thread_.TryStart({.name = "raft-health", .step = [this] { return Step(); }});
}

void HealthMonitor::SetStore(Store* store) {
  const MutexLock lock(store_mutex_);
  store_ = store;
}

Health HealthMonitor::Assess(bool lacks_entries) {
  const int64_t now_ms = parts_.clock->MonotonicMs();
  const int64_t gap_ms = now_ms - std::exchange(assessed_ms_, now_ms);
  const int64_t stalled_ms = disk_watch_.LongestStallMs(std::min(gap_ms, kLongestAssessmentGapMs));
  Health health;
  std::string damage = repair_.Problem();
  const bool wants_snapshot = repair_.WantsSnapshot();
  bool changed = false;
  {
    const MutexLock lock(mutex_);
    health = checked_;
    health.wants_snapshot = wants_snapshot;
    if (!damage.empty()) Impair(health, Impairment::kDamaged, std::move(damage));
    if (lacks_entries) Impair(health, Impairment::kDamaged, kLacksEntries);
    ImpairIfStalled(health, *parts_.config, "the disk has not answered", stalled_ms);
    const Health before = std::exchange(assessed_, health);
    changed = before.impairment != health.impairment || before.wants_snapshot != wants_snapshot;
  }
  if (!changed || parts_.logger == nullptr) return health;
  if (health.impairment == Impairment::kNone) {
    parts_.logger->Write(LogLevel::kNotice, "This node can serve as the leader again");
  } else {
    parts_.logger->Write(
        LogLevel::kWarning,
        "This node leaves the leadership to a healthier node, if there is one: " + health.reason);
  }
  return health;
}

Health HealthMonitor::health() const {
  const MutexLock lock(mutex_);
  return assessed_;
}

PeriodicThread::Duration HealthMonitor::Step() {
  // A verification may take minutes, and the other checks go on meanwhile.
  const auto keep_going = [this] {
    CheckIfDue();
    return !thread_.stopping();
  };
  if (checkpoint_check_.RunIfDue(keep_going)) repair_.NoteSoundCheckpoint();
  CheckIfDue();
  return std::chrono::milliseconds(kIntervalMs);
}

void HealthMonitor::CheckIfDue() {
  const int64_t now_ms = parts_.clock->MonotonicMs();
  if (now_ms < next_check_ms_) return;
  if (now_ms - kLongestAssessmentGapMs > next_check_ms_) resumed_ms_ = now_ms;
  next_check_ms_ = now_ms + kIntervalMs / 2;
  const DiskWatch::Operation operation(disk_watch_);
  Health health = CheckStore();
  CheckReads(health);
  if (std::string problem = certificate_problem_(); !problem.empty())
    Impair(health, Impairment::kRefusesCommands, std::move(problem));
  const Result<uint64_t> free_bytes = parts_.file_system->FreeBytes(RaftDirectory(*parts_.config));
  health.free_bytes = std::min(health.free_bytes, free_bytes.value_or(UINT64_MAX));
  if (free_bytes && health.entry_room.bytes == UINT64_MAX)
    health.entry_room.bytes = *free_bytes / 4;
  const MutexLock lock(mutex_);
  checked_ = std::move(health);
}

Health HealthMonitor::CheckStore() {
  constexpr int64_t kNanosecondsInMs = 1'000'000;
  Health health;
  const MutexLock lock(store_mutex_);
  ColdTier* tier = store_ != nullptr ? store_->cold_tier() : nullptr;
  if (const auto damage = tier != nullptr ? tier->Damage() : std::nullopt)
    repair_.NoteDamagedStore(*damage);
  if (store_ == nullptr) return health;
  if (snapshot_requested_.exchange(false) && parts_.clock->MonotonicMs() >= next_snapshot_ms_) {
    next_snapshot_ms_ = parts_.clock->MonotonicMs() + kRequestedSnapshotPauseMs;
    static_cast<void>(store_->log().StartSnapshot(/*schedule=*/false));
  }
  if (const ScriptScheduler& scripts = store_->execution().script_scheduler(); scripts.RunsLong()) {
    ImpairIfStalled(health, *parts_.config, "a script has been running",
                    std::min(scripts.ElapsedNs() / kNanosecondsInMs,
                             parts_.clock->MonotonicMs() - resumed_ms_));
  }
  const WriteVerdict& verdict = store_->core().write_verdict();
  if (verdict.AwaitsSnapshot()) {
    Impair(health, Impairment::kRefusesCommands,
           store_->log().scheduler().DiskWasFull()
               ? "its snapshots fail, so it refuses writes: No space left on device"
               : "its snapshots fail, so it refuses writes; its log has the reason");
  }
  if (tier != nullptr && tier->Failing()) {
    const Error error = tier->WriteError();
    Impair(health, Impairment::kRefusesCommands,
           "its cold tier cannot be written: " + error.message);
    if (error.code == ErrorCode::kNoSpace) health.free_bytes = 0;
  }
  CheckSpace(*store_, health);
  return health;
}

void HealthMonitor::CheckSpace(Store& store, Health& health) {
  DiskLimit& limit = store.log().disk_guard().limit();
  const std::string_view refusal = store.core().write_verdict().Refusal({.grows = true});
  if (refusal.starts_with("MAXDISK")) {
    Impair(health, Impairment::kAtDiskLimit, "its data takes more space than max-disk allows");
  } else if (!refusal.empty()) {
    Impair(health, Impairment::kAtDiskLimit,
           "it takes only deletions: No space left on device; delete keys or free disk space");
  }
  const DiskLedger ledger = limit.Ledger();
  health.entry_room = RoomForEntries(store, ledger);
  if (ledger.HasLimit()) {
    health.data_room = ledger.ForWritersOnVolume();
    health.disk_is_full = health.data_room == 0 && !refusal.empty();
  }
  // A snapshot may need more than is free, and a quota does not show in the free space.
  if (store.log().scheduler().DiskWasFull()) health.free_bytes = 0;
  // The space that the store has released for a snapshot or a compaction is not for the log.
  if (!limit.meter().has_work()) log_files_.Refill();
}

void HealthMonitor::CheckReads(Health& health) {
  const std::string error = RepeatFailedRead();
  if (error.empty()) return reads_fail_since_ms_.reset();
  Impair(health, Impairment::kDamaged, fmt::format("its cold tier cannot be read ({})", error));
  const int64_t now_ms = parts_.clock->MonotonicMs();
  if (!reads_fail_since_ms_) reads_fail_since_ms_ = now_ms;
  if (now_ms - *reads_fail_since_ms_ < kFailingReadPatienceMs) return;
  reads_fail_since_ms_.reset();
  repair_.NoteDamagedStore(error);
}

std::string HealthMonitor::FindDamage(Store& store) {
  ColdTier* tier = store.cold_tier();
  const std::optional<std::string> damage = tier != nullptr ? tier->Damage() : std::nullopt;
  return damage ? *damage : RepeatFailedRead();
}

// A follower reads little, so only repeating the read shows whether the disk has recovered. Returns
// the error, or an empty text.
std::string HealthMonitor::RepeatFailedRead() {
  constexpr size_t kMostBytes = size_t{4} << 20;
  const MutexLock lock(read_mutex_);
  if (!failed_read_) failed_read_ = disk_watch_.TakeFailedRead();
  if (!failed_read_) return {};
  if (const auto file = parts_.file_system->Open(failed_read_->path, {})) {
    std::string buffer(std::min(failed_read_->bytes, kMostBytes), '\0');
    const Result<size_t> read = (*file)->ReadAt(failed_read_->offset, buffer);
    if (!read) return read.error().message;
  }
  failed_read_.reset();
  return {};
}

}  // namespace holdfast::cluster
