#include "engine/persistence/disk/disk_meter.h"

#include <sys/stat.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "aof/write/log_front.h"
#include "aof/write/reserve_file.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/keyspace/shard_size.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/lack_of_space.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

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

bool IsFlushed(Core& core, const DataDirectory& directory) {
  return (directory.has_tier() && directory.tier()->HasSpacesToDrop()) ||
         keyspace::CountStoredKeys(core.keyspace()) == 0;
}

uint64_t SizeOrZero(const std::string& path) {
  struct stat facts = {};
  return ::stat(path.c_str(), &facts) == 0 ? static_cast<uint64_t>(facts.st_size) : 0;
}

void AddTierLayout(DiskUsage& usage, const snapshot::LiveTierLayout& layout) {
  usage.tier = layout.bytes;
  usage.unmerged = layout.unmerged_bytes;
  usage.spilled = layout.spill_bytes;
  usage.name_lists = layout.name_list_bytes;
  usage.newest = layout.newest_bytes;
  usage.compacting = layout.compacting_bytes;
  usage.obsolete = layout.obsolete_bytes;
  usage.merge_speed = layout.merge_speed;
  usage.largest_table = layout.largest_table_bytes;
}

}  // namespace

// A large collection is dirty as a whole although only its changed pages are written, so the log
// gives a second bound. One short command can change many pages, which the dirtied bytes show.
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
  const uint64_t by_log =
      2 * log->Stats().current_bytes + kBytesPerChange * figures.changes_since_save;
  return std::min(dirty, std::max(by_log, figures.dirtied_bytes_since_save));
}

bool DiskMeter::SnapshotsHelp(const DiskUsage& usage) const {
  constexpr uint64_t kManifestAloneBytes = 4096;
  return core_.log().active() != nullptr || usage.outside > kManifestAloneBytes ||
         !core_.config().SavePoints().empty();
}

// The live tier comes first, so that a table which a checkpoint shares with it counts there. The
// retained checkpoints come last, with the oldest at the end, because they are removed first. Those
// that are being removed follow them.
//
// Of a node's Raft log, only the part after the newest snapshot counts, as with an AOF. The rest is
// kept for other members and for restores, so neither a snapshot nor the deletion of keys would
// free it.
std::optional<DiskUsage> DiskMeter::MeasureFiles(const aof::Manifest& manifest,
                                                 std::vector<uint64_t>& checkpoint_bytes) {
  const std::string logs = directory_.LogDirectory();
  std::vector<std::string> directories = {directory_.TierDirectory(), logs + "/raft", logs};
  const std::ptrdiff_t current = std::ssize(directories);
  // A replica or a backup may read an old checkpoint for hours. Deleting keys would not free it, so
  // it counts only against the volume.
  std::set<std::string> retained;
  if (LogCatalog* catalog = directory_.has_tier() ? directory_.catalog() : nullptr) {
    for (std::string& name : catalog->CheckpointsKeptByPins()) retained.insert(std::move(name));
  }
  for (aof::LogFileEntry& file : aof::FilesOfPeriods(manifest.retained)) {
    if (file.type == aof::LogFileType::kCheckpoint)
      directories.insert(directories.begin() + current, aof::JoinPath(logs, file.name));
    retained.insert(std::move(file.name));
  }
  for (const aof::CheckpointEntry& checkpoint : history_.HistoryOfNode(manifest)) {
    directories.insert(directories.begin() + current, aof::JoinPath(logs, checkpoint.name));
    retained.insert(checkpoint.name);
  }
  const Superseded released = history_.remover().Unfinished();
  for (const std::string& name : released.checkpoints) {
    directories.push_back(aof::JoinPath(logs, name));
    retained.insert(name);
  }
  retained.insert(released.files.begin(), released.files.end());
  const auto is_finished = [this](std::string_view name) {
    return directory_.has_tier() && directory_.tier()->live_tier().IsFinishedTable(name);
  };
  auto found = files_.BytesInEach(directories, std::chrono::steady_clock::now(),
                                  std::move(retained), is_finished);
  if (!found) return std::nullopt;
  HF_CHECK(found->size() == directories.size());
  uint64_t released_bytes = 0;
  for (size_t i = 0; i < released.checkpoints.size(); ++i) {
    released_bytes += found->back();
    found->pop_back();
  }
  for (const std::string& name : released.files)
    released_bytes += SizeOrZero(aof::JoinPath(logs, name));
  checkpoint_bytes.assign(found->rbegin(), found->rend() - current);
  found->erase(found->begin() + current, found->end());
  const aof::LogFront* log = core_.log().writer();
  const aof::LogStats stats = log != nullptr ? log->Stats() : aof::LogStats();
  DiskUsage usage{.outside = found->back() - std::min(found->back(), stats.filled_bytes),
                  .preallocated = stats.filled_bytes,
                  .released = released_bytes};
  if (core_.role() != nullptr) {
    usage.outside += stats.current_bytes;
    usage.retained = (*found)[1] - std::min((*found)[1], stats.current_bytes);
  }
  usage.outside += SizeOrZero(directory_.UseRecordPath());
  usage.total = found->front() + usage.outside;
  if (!directory_.has_tier()) {
    // The file of a running rewrite is counted as pending already.
    usage.outside = std::min(usage.outside, stats.current_bytes);
    return usage;
  }
  AddTierLayout(usage, directory_.tier()->live_tier().Layout());
  return usage;
}

// Writers wait until a measurement includes what was admitted, so there must always be one.
DiskUsage DiskMeter::EstimateFiles(uint64_t admitted) const {
  DiskUsage estimate = usage();
  HF_CHECK(admitted >= estimate.admitted);
  estimate.outside += admitted - estimate.admitted;
  estimate.total += admitted - estimate.admitted;
  return estimate;
}

void DiskMeter::MeasureVolume(DiskUsage& usage) const {
  if (!directory_.reserve().is_open()) return;
  if (!directory_.has_tier() && core_.log().active() == nullptr) return;
  const std::optional<aof::VolumeFacts> volume = aof::VolumeOf(directory_.LogDirectory());
  if (!volume) return;
  usage.free = std::min(volume->free_bytes, DiskUsage::kUnlimited);
  usage.reserve = directory_.reserve().bytes();
  usage.writes_reserve = directory_.reserve().is_written();
  usage.lacks_tier = !directory_.has_tier();
  usage.lacks_inodes = volume->lacks_inodes;
  const std::optional<aof::VolumeFacts> tier = aof::VolumeOf(directory_.TierDirectory());
  if (tier && tier->device != volume->device) {
    usage.free_for_tier = std::min(tier->free_bytes, DiskUsage::kUnlimited);
    usage.copied = usage.tier + usage.pending;
  }
  const uint64_t quota = quota_bytes_.load();
  const uint64_t left = ExcessOver(quota, usage.Occupied());
  usage.quota = left <= usage.free ? quota : 0;
  if (usage.quota != 0) usage.free = left;
}

void DiskMeter::KeepReserve(DiskUsage& usage) {
  const uint64_t target = ReservePlan{usage}.ReserveTarget();
  if (target == usage.reserve) return;
  const bool met_quota = directory_.reserve().Resize(target);
  usage.reserve = directory_.reserve().bytes();
  if (met_quota) quota_bytes_.store(std::max<uint64_t>(usage.Occupied(), 1));
  MeasureVolume(usage);
}

// The reserve grows beyond its size for a moment. That shows whether a quota has made a write fail,
// or whether the known one has changed. Other writes may fail meanwhile, so this is rare while the
// store has room, and takes only a small part of the time.
void DiskMeter::RenewQuota(DiskUsage& usage, bool doubts_quota) {
  using Steady = std::chrono::steady_clock;
  const bool writes_fail = WritesOrPreallocationsLackSpace(core_, directory_, scheduler_);
  const bool is_full = DiskLedger({.usage = usage}).LacksVolume();
  const Steady::time_point now = Steady::now();
  if ((usage.quota == 0 ? !writes_fail || is_full : has_work()) ||
      now < quota_pause_from_ +
                std::chrono::seconds(writes_fail || is_full || doubts_quota ? 1 : 600))
    return;
  const std::optional<aof::VolumeFacts> volume = aof::VolumeOf(directory_.LogDirectory());
  if (!volume || usage.free == DiskUsage::kUnlimited) return;
  // A failed job has removed its files, so the growth has to be larger than any job.
  constexpr uint64_t kMarginBytes = uint64_t{128} << 20;
  const uint64_t growth =
      (usage.quota != 0 ? usage.free : 0) + ReservePlan{usage}.Needed() + kMarginBytes;
  aof::ReserveFile& reserve = directory_.reserve();
  const uint64_t held = usage.reserve;
  const bool met_quota =
      reserve.Resize(held + std::min(growth, volume->free_bytes / 2), kMarginBytes);
  usage.reserve = reserve.bytes();
  if (met_quota || usage.Occupied() > usage.quota)
    quota_bytes_.store(met_quota ? std::max<uint64_t>(usage.Occupied(), 1) : 0);
  reserve.Resize(held);
  quota_pause_from_ = now + 16 * (Steady::now() - now);
  MeasureVolume(usage);
}

DiskUsage DiskMeter::MeasureAndTrimHistory(uint64_t admitted, uint64_t pending) {
  while (true) {
    const aof::Manifest manifest = history_.CurrentManifest();
    std::vector<uint64_t> checkpoint_bytes;
    const std::optional<DiskUsage> files = MeasureFiles(manifest, checkpoint_bytes);
    DiskUsage usage = files ? *files : EstimateFiles(admitted);
    usage.pending = SnapshotsHelp(usage) ? pending : 0;
    MeasureVolume(usage);
    if (!history_.Trim(manifest, checkpoint_bytes, usage)) return usage;
  }
}

// What is read first may be counted again in what is read later, but it is never missed.
void DiskMeter::Measure(bool doubts_quota) {
  const MutexLock measuring(measuring_mutex_);
  const uint64_t admitted = core_.write_verdict().admitted_bytes();
  const aof::LogFront* log = core_.log().writer();
  const uint64_t frames = log != nullptr ? log->Stats().frames : 0;
  const bool is_saved = !core_.loading() && !scheduler_.HasUnsavedChanges();
  DiskUsage usage = MeasureAndTrimHistory(admitted, PendingBytes());
  usage.admitted = admitted;
  usage.frames = frames;
  usage.is_saved = is_saved;
  usage.saving = saves_.load() > 0;
  usage.cleaning = cleanings_.load() > 0;
  usage.is_flushed = usage.saving && !core_.loading() && IsFlushed(core_, directory_);
  if (!core_.loading() && directory_.reserve().is_open()) {
    MeasureVolume(usage);  // The size of the history is known only now.
    RenewQuota(usage, doubts_quota);
    directory_.reserve().SetLeftByQuota(usage.quota != 0 ? usage.free : UINT64_MAX);
    KeepReserve(usage);
  }
  if (directory_.has_tier())
    directory_.tier()->BoundLandings(DiskLedger({.usage = usage}).ForLanding());
  const MutexLock lock(mutex_);
  usage_ = usage;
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
  if (now.lacks_inodes != before.lacks_inodes) return true;
  const auto [less, more] = std::minmax(before.free, now.free);
  const uint64_t of_reserve =
      std::max(ReservePlan{before}.Needed() / kNoticedPart, uint64_t{4} << 20);
  return more - less > std::min(more / kNoticedPart, of_reserve);
}

void DiskMeter::BeginWork(Work work) {
  ++(work == Work::kSave ? saves_ : cleanings_);
  if (directory_.reserve().bytes() > 0) Measure();
}

void DiskMeter::EndWork(Work work) {
  const int before = (work == Work::kSave ? saves_ : cleanings_)--;
  HF_CHECK(before > 0);
  Measure();
}

}  // namespace holdfast
