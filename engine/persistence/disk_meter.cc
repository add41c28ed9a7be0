#include "engine/persistence/disk_meter.h"

#include <algorithm>
#include <string>
#include <thread>

#include "aof/write/log_front.h"
#include "aof/write/reserve_file.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/persistence/data_directory.h"
#include "engine/persistence/disk_guard.h"
#include "engine/persistence/save_scheduler.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "snapshot/rocks/piecewise_compaction.h"

namespace holdfast {
namespace {

// Without a tier, that is all data.
uint64_t BytesOnlyInMemory(keyspace::Keyspace& keyspace) {
  uint64_t bytes = 0;
  for (keyspace::Shard& shard : keyspace.shards()) {
    shard.lock.Lock();
    for (int database = 0; database < keyspace.databases(); ++database) {
      const memtable::Table* table = shard.table(database);
      if (table == nullptr) continue;
      const uint64_t all = table->allocated_bytes();
      const uint64_t clean = shard.residency ? shard.residency->cold(database).clean_bytes : 0;
      bytes += all - std::min(all, clean);
    }
    shard.lock.Unlock();
  }
  return bytes;
}

}  // namespace

// A large collection is dirty as a whole although only its changed pages are written, so the log
// is a second bound.
uint64_t DiskMeter::PendingBytes() const {
  constexpr uint64_t kBytesPerChange = 4096;
  const aof::LogFront* log = core_.log().active();
  if (core_.loading()) return 0;
  if (!directory_.has_tier()) return log != nullptr ? BytesOnlyInMemory(core_.keyspace()) : 0;
  if (!scheduler_.HasUnsavedChanges()) return 0;
  const uint64_t dirty = BytesOnlyInMemory(core_.keyspace());
  if (log == nullptr) return dirty;
  commands::LogFigures figures;
  scheduler_.FillFigures(figures);
  return std::min(dirty,
                  2 * log->Stats().current_bytes + kBytesPerChange * figures.changes_since_save);
}

bool DiskMeter::SnapshotsHelp(const DiskUsage& usage) const {
  constexpr uint64_t kManifestAloneBytes = 4096;
  return core_.log().active() != nullptr || usage.outside > kManifestAloneBytes ||
         !core_.config().SavePoints().empty();
}

// The live tier comes first, so that a table which a checkpoint shares with it counts there.
//
// Of a node's Raft log, only the part after the newest snapshot counts, as with an AOF. The rest is
// kept for other members, so neither a snapshot nor the deletion of keys would free it.
std::optional<DiskUsage> DiskMeter::MeasureFiles() const {
  const std::string logs = directory_.LogDirectory();
  const std::string directories[] = {directory_.TierDirectory(), logs + "/raft", logs};
  const auto found = BytesInEach(directories);
  if (!found) return std::nullopt;
  HF_CHECK(found->size() == std::size(directories));
  const aof::LogFront* log = core_.log().writer();
  const aof::LogStats stats = log != nullptr ? log->Stats() : aof::LogStats();
  DiskUsage usage{.outside = found->back() - std::min(found->back(), stats.filled_bytes),
                  .preallocated = stats.filled_bytes};
  if (core_.role() != nullptr) usage.outside += stats.current_bytes;
  usage.total = found->front() + usage.outside;
  if (!directory_.has_tier()) {
    // The file of a running rewrite is counted as pending already.
    usage.outside = std::min(usage.outside, stats.current_bytes);
    return usage;
  }
  snapshot::LiveTier& tier = directory_.tier()->live_tier();
  const snapshot::LiveTierLayout layout = tier.Layout();
  const snapshot::PiecewiseCompaction::Tables tables =
      snapshot::PiecewiseCompaction::TablesOf(tier);
  usage.tier = layout.bytes;
  usage.unmerged = layout.unmerged_bytes;
  usage.compacting = tables.compacting_bytes;
  usage.largest_table = tables.largest_bytes;
  return usage;
}

void DiskMeter::MeasureVolume(DiskUsage& usage) const {
  if (!directory_.reserve().is_open()) return;
  if (!directory_.has_tier() && core_.log().active() == nullptr) return;
  const std::optional<aof::VolumeFacts> volume = aof::VolumeOf(directory_.LogDirectory());
  if (!volume) return;
  usage.free = std::min(volume->free_bytes, DiskUsage::kUnlimited);
  usage.reserve = directory_.reserve().bytes();
  const std::optional<aof::VolumeFacts> tier = aof::VolumeOf(directory_.TierDirectory());
  if (!tier || tier->device == volume->device) return;
  usage.free_for_tier = std::min(tier->free_bytes, DiskUsage::kUnlimited);
  usage.copied = usage.tier + usage.pending;
}

// What is read first may be counted again in what is read later, but it is never missed.
void DiskMeter::Measure() {
  const MutexLock measuring(measuring_mutex_);
  const uint64_t admitted = core_.write_verdict().admitted_bytes();
  const uint64_t pending = PendingBytes();
  std::optional<DiskUsage> usage = MeasureFiles();
  if (!usage) return;
  usage->admitted = admitted;
  if (SnapshotsHelp(*usage)) usage->pending = pending;
  MeasureVolume(*usage);
  if (!core_.loading() && directory_.reserve().is_open()) {
    const ReserveLoan loan = compacts_.load() ? ReserveLoan::kCompaction : ReserveLoan::kSnapshot;
    const uint64_t target = VolumeBudget{*usage}.ReserveTarget(lends() ? loan : ReserveLoan::kNone);
    if (target != directory_.reserve().bytes()) {
      directory_.reserve().Resize(target);
      MeasureVolume(*usage);
    }
  }
  const MutexLock lock(mutex_);
  usage_ = *usage;
}

DiskUsage DiskMeter::usage() const {
  const MutexLock lock(mutex_);
  return usage_;
}

bool DiskMeter::FreeSpaceHasChanged() const {
  constexpr uint64_t kNoticedPart = 16;
  const DiskUsage before = usage();
  DiskUsage now = before;
  MeasureVolume(now);
  const auto [less, more] = std::minmax(before.free, now.free);
  return (VolumeBudget{now}.Tight() || VolumeBudget{before}.Tight()) &&
         more - less > more / kNoticedPart;
}

// A program that is still filling the disk would take the whole reserve. A small part of it is
// therefore released first, to see whether that space stays free.
bool DiskMeter::AnotherProgramTakesFreedSpace() {
  constexpr uint64_t kProbeBytes = uint64_t{64} << 10;
  constexpr std::chrono::milliseconds kProbeTime{250};
  constexpr std::chrono::seconds kProbePause{5};
  const DiskUsage before = usage();
  if (before.free >= kProbeBytes / 2) return false;
  if (std::chrono::steady_clock::now() < next_probe_) return true;
  // Repeated probes must not use up the part that no loan would get.
  if (VolumeBudget{before}.ReserveTarget(ReserveLoan::kCompaction) >= before.reserve) return true;
  directory_.reserve().Release(kProbeBytes);
  std::this_thread::sleep_for(kProbeTime);
  Measure();
  const DiskUsage after = usage();
  const bool taken =
      after.free < kProbeBytes / 2 &&
      after.total + after.preallocated < before.total + before.preallocated + kProbeBytes / 4;
  if (taken) next_probe_ = std::chrono::steady_clock::now() + kProbePause;
  return taken;
}

void DiskMeter::BeginLoan(ReserveLoan loan) {
  const MutexLock lock(loan_mutex_);
  ++loans_;
  if (loan == ReserveLoan::kCompaction) compacts_.store(true);
  if (directory_.reserve().bytes() == 0) return lends_.store(true);
  if (!lends()) {
    probes_.store(true);
    Measure();
    lends_.store(!AnotherProgramTakesFreedSpace());
    probes_.store(false);
    if (!lends()) return;
  }
  Measure();
}

void DiskMeter::EndLoan(ReserveLoan loan) {
  const MutexLock lock(loan_mutex_);
  HF_CHECK(loans_ > 0);
  if (loan == ReserveLoan::kCompaction) compacts_.store(false);
  if (--loans_ > 0) return;
  lends_.store(false);
  if (VolumeBudget{usage()}.Tight()) Measure();
}

}  // namespace holdfast
