#include "engine/persistence/disk/disk_ledger.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast {
namespace {

// These are percentages of the limit.
constexpr uint64_t kIdlePercent = 40;  // Below this, even a full compaction fits.
constexpr uint64_t kLeastUnmergedPercent = 2;

// These are percentages of the room for the tier.
constexpr uint64_t kDropAbovePercent = 75;

// These are marks of the workspace. A snapshot does not shrink the tier, so that has its own marks.
constexpr uint64_t kSteppedTierMark = 16;
constexpr uint64_t kMergedTierMark = 20;
constexpr uint64_t kTombstoneMark = 24;
constexpr uint64_t kJobMark = 32;
constexpr uint64_t kLowestPaceMark = 36;
constexpr uint64_t kStopMark = 39;

// These are numbers of units.
constexpr uint64_t kFilesBand = 7;
constexpr uint64_t kTierBand = 10;
constexpr uint64_t kSnapshotMargin = 13;
constexpr uint64_t kUrgentSnapshotMargin = 6;

constexpr uint64_t kLeastGrantBytes = uint64_t{64} << 10;
constexpr uint64_t kLeastDeletionBytes = uint64_t{16} << 10;

uint64_t LimitOfVolume(const DiskUsage& usage) {
  const ReservePlan floors{usage};
  const uint64_t kept_free =
      usage.copied + floors.ForCompaction() + floors.ForDeletions() + floors.Slack();
  return std::max<uint64_t>(ExcessOver(usage.total + usage.released + usage.Available(), kept_free),
                            1);
}

// A cache is always at its limit, which its files exceed. Beyond the limit of the volume, snapshots
// and compactions would compete with the log for the last free space, and writes would be refused.
uint64_t LimitOfCacheWithin(uint64_t volume_limit) {
  return std::max<uint64_t>(LargestLimitWithin(volume_limit), 1);
}

uint64_t MaxDiskOf(const DiskLedger::Inputs& inputs) {
  return inputs.max_disk == 0 ? DiskUsage::kUnlimited
                              : std::min(inputs.max_disk, DiskUsage::kUnlimited - 1);
}

DiskLedger::Inputs WithEffectivePolicy(DiskLedger::Inputs inputs) {
  if ((inputs.is_syncing || inputs.usage.doubts_quota) && inputs.usage.IsTight() &&
      LimitOfVolume(inputs.usage) < MaxDiskOf(inputs))
    inputs.drops = false;
  // The deletions that would make room for the replica of a cache come behind the waiting write.
  if (inputs.follows_cache && inputs.max_disk != 0) {
    const uint64_t data = inputs.usage.tier + inputs.kept + inputs.usage.pending;
    inputs.max_disk = std::max(inputs.max_disk, data);
  }
  return inputs;
}

}  // namespace

DiskLedger::DiskLedger(const Inputs& inputs)
    : in_(WithEffectivePolicy(inputs)),
      volume_limit_(LimitOfVolume(in_.usage)),
      own_limit_(IsTight() && in_.drops && !in_.is_syncing
                     ? std::min(MaxDiskOf(in_), LimitOfCacheWithin(volume_limit_))
                     : MaxDiskOf(in_)),
      limit_(IsTight() ? std::min(own_limit_, volume_limit_) : own_limit_),
      workspace_(limit_, in_.usage.tier, StayingBytes()) {
  HF_CHECK(limit_ > 0);
  HF_CHECK(in_.usage.unmerged + in_.usage.tolerated <= in_.usage.tier);
  if (!in_.has_tier) in_.can_reclaim = in_.can_reclaim && RewriteDue();
}

uint64_t DiskLedger::ExpectedLimit() const {
  if (in_.usage.free == DiskUsage::kUnlimited) return in_.max_disk;
  return std::min(MaxDiskOf(in_), in_.drops ? LimitOfCacheWithin(volume_limit_) : volume_limit_);
}

// This leaves out temporary files, and the obsolete tables that RocksDB has yet to remove.
uint64_t DiskLedger::SettledBytes() const {
  return in_.usage.tier + in_.usage.outside + in_.usage.pending;
}

uint64_t DiskLedger::StayingBytes() const {
  return in_.kept +
         (Evicts() ? LeastLiveBytes() : in_.usage.tier - in_.usage.unmerged - in_.usage.tolerated);
}

bool DiskLedger::IsFarBelowLimit() const {
  return in_.usage.total < PercentOf(own_limit_, kIdlePercent) &&
         (!IsTight() || SettledBytes() < PercentOf(volume_limit_, kIdlePercent));
}

// Compactions may use half of their floor before writers have to wait. After FLUSHALL, nearly all
// tables are obsolete. The checkpoint links them too, so the next snapshot has to fit beside them.
// Without a tier, that sum would count the file of a running rewrite twice.
bool DiskLedger::LacksVolume() const {
  if (!IsTight()) return false;
  return SettledBytes() > volume_limit_ ||
         (in_.has_tier &&
          in_.usage.total + in_.usage.pending > volume_limit_ + Floors().ForCompaction() / 2);
}

bool DiskLedger::IsStuckOnVolume() const {
  return IsTight() && (in_.usage.tier + in_.kept > volume_limit_ || !in_.can_reclaim);
}

// Until they are compacted, it is not known how many older rows the unmerged tables replace.
bool DiskLedger::SpaceWillBeFreed() const {
  if (!in_.can_reclaim) return false;
  if (!in_.has_tier) return !ExceedsOwnLimit();
  if (!IsOverfull() || (in_.drops && in_.can_drop && in_.kept <= limit_ / 2)) return true;
  return HasManyUnmerged() && in_.usage.tier - in_.usage.unmerged + in_.kept <= limit_;
}

// A job of a large store takes many seconds, and frees nothing before its end. Writers that got a
// fixed share of the room each second would use it up early and then stand still. So the pace falls
// with the square of the room, from a speed that does not depend on the size of the store.
uint64_t DiskLedger::Headroom::Pace() const {
  constexpr double kFullPaceBytes = 160e6;
  constexpr double kMostTimesRoom = 8;
  const auto bytes = static_cast<double>(left);
  const double share = std::min(bytes / static_cast<double>(band + 1), 1.0);
  return static_cast<uint64_t>(std::min(kFullPaceBytes * share * share, kMostTimesRoom * bytes));
}

// Each band is at most half of what freeing space can gain. Otherwise the writers of a nearly full
// store would be slowed although nothing is to be freed.
DiskLedger::Headroom DiskLedger::FilesHeadroom(uint64_t other_bytes) const {
  uint64_t end = workspace_.Mark(kLowestPaceMark);
  if (IsTight()) end = std::min(end, volume_limit_);
  const uint64_t gain = ExcessOver(end, in_.usage.tier + in_.kept);
  // Changed data is briefly on disk twice, in a table and in a file of the spill log. That file can
  // be as large as two tables, and the space beyond the marks takes only one.
  const uint64_t table = workspace_.TableBytes();
  const uint64_t spilled_later = std::min(ExcessOver(in_.usage.pending, table), table);
  return {.left = ExcessOver(end, in_.usage.Committed() + spilled_later + other_bytes),
          .band = std::min(workspace_.Margin(kFilesBand), gain / 2) + 1};
}

// The outdated rows of a nearly full store get two thirds of what its files may add to its data.
DiskLedger::Headroom DiskLedger::TierHeadroom() const {
  const uint64_t tier = in_.usage.tier + in_.kept;
  if (Evicts())
    return {.left = ExcessOver(workspace_.Mark(kSteppedTierMark), in_.usage.tier),
            .band = workspace_.Margin(kTierBand)};
  const uint64_t staying = StayingBytes();
  const uint64_t end =
      std::min(limit_, std::max(workspace_.Mark(kMergedTierMark), staying + staying / 6));
  return {.left = ExcessOver(end, tier),
          .band = std::min(workspace_.Margin(kTierBand), ExcessOver(end, staying) / 2) + 1};
}

// Writers are slowed between two and six ranges. A step frees nothing until it has drained level 0,
// so these sizes fall to one and two ranges as the tier gets full.
DiskLedger::Headroom DiskLedger::LevelZeroHeadroom() const {
  if (IsFarBelowLimit()) return {};
  const uint64_t range = workspace_.RangeBytes();
  const uint64_t until_full = ExcessOver(FullTierBytes(), in_.usage.tier);
  const uint64_t slowed = std::min(2 * range, range + until_full);
  const uint64_t end = std::min(6 * range, 2 * range + until_full);
  return {.left = ExcessOver(end, in_.usage.newest), .band = end - slowed};
}

// Writers go on at the lowest pace instead of waiting for work that grows with the store. That is
// a job that fits into no room, because its table is from a time without this limit, or the steps
// that shrink a tier after the limit was lowered a little.
bool DiskLedger::WritersMustStop() const {
  constexpr uint64_t kMostLoweredPercent = 118;
  const DiskUsage& usage = in_.usage;
  if (LacksVolume()) return true;
  if (!in_.drops && DataBytes() > limit_) return true;
  const uint64_t files =
      std::max(ExcessOver(usage.total, usage.compacting) + usage.pending, SettledBytes());
  const uint64_t lowered = usage.tier > workspace_.Mark(kMergedTierMark)
                               ? std::min(usage.tier + workspace_.Margin(kMergedTierMark),
                                          PercentOf(limit_, kMostLoweredPercent))
                               : 0;
  return files > std::max(workspace_.Mark(kStopMark), lowered);
}

// Each new byte is merged about six times, so the merges gain on writers that keep to this pace. A
// tier that has grown far beyond its mark shows that they do not.
uint64_t DiskLedger::LowestPace(const Headroom& files) const {
  constexpr uint64_t kMergedBytesPerWrittenByte = 30;
  const bool lags = Evicts() && in_.usage.tier >= workspace_.Mark(kMergedTierMark);
  const uint64_t most = limit_ / (lags ? 1600 : 400);
  const uint64_t least = std::clamp(most, kLeastGrantBytes, 8 * kLeastGrantBytes);
  if (lags) return least;
  return std::max(std::min({in_.usage.merge_speed / kMergedBytesPerWrittenByte, most, files.left}),
                  least);
}

DiskLedger::WriteGrant DiskLedger::ForWriters() const {
  if (!HasLimit()) return {};
  if (!SpaceWillBeFreed() && ExceedsAnyLimit()) return {DiskAdmission::kRefused, 0};
  if (!in_.has_tier || !in_.can_reclaim)
    return {LacksVolume() ? DiskAdmission::kHeld : DiskAdmission::kOpen, ForWritersOnVolume()};
  if (WritersMustStop()) return {DiskAdmission::kHeld, 0};

  // A waiting job and released history slow the writers, but never stop them.
  const Headroom files = FilesHeadroom(in_.claimed + in_.usage.released);
  const Headroom tier = Evicts() || StepDue(/*may_drop=*/false) ? TierHeadroom() : Headroom();
  const Headroom backlog = LevelZeroHeadroom();
  const uint64_t for_data = in_.drops ? UINT64_MAX : ExcessOver(limit_, DataBytes());
  if (!files.IsShort() && !tier.IsShort() && !backlog.IsShort()) {
    // A write takes space in the log, in the spill log and in a table. Before the next measurement,
    // the history does not yield.
    const uint64_t room =
        std::min({ExcessOver(files.left, in_.usage.history), tier.left, for_data});
    return {DiskAdmission::kOpen, std::max(room / 4, kLeastGrantBytes)};
  }
  const uint64_t pace = std::min({files.Pace(), tier.Pace(), backlog.Pace(), for_data});
  const uint64_t lowest = LowestPace(files);
  return {DiskAdmission::kSlowed, std::max(pace, lowest),
          std::max(std::min(files.left, tier.left) / 3, lowest)};
}

uint64_t DiskLedger::ForWritersOnVolume() const {
  if (!IsTight()) return UINT64_MAX;
  if (LacksVolume()) return 0;
  const uint64_t for_jobs = volume_limit_ + Floors().ForCompaction() / 2;
  const uint64_t room = std::min(volume_limit_ - SettledBytes(),
                                 ExcessOver(for_jobs, in_.usage.Committed() + in_.usage.released));
  return std::max(room / 2, kLeastGrantBytes);
}

bool DiskLedger::DeletionsMustWait() const {
  return in_.usage.Available() < Floors().Needed() - Floors().ForCompaction() / 2;
}

bool DiskLedger::IsExhausted() const {
  return std::min(in_.usage.free, in_.usage.free_for_tier) < Floors().Slack() / 2 ||
         DeletionsMustWait();
}

// The files of a database cannot come near a `max-disk` that is far above the limit of its volume.
bool DiskLedger::MayReachOwnLimit() const { return own_limit_ - own_limit_ / 4 <= limit_; }

// A deletion takes space in the log, and its tombstone takes about as much again. The grant is
// never 0, because only further deletions may make a compaction worthwhile.
uint64_t DiskLedger::ForDeletionsOnVolume() const {
  const uint64_t available = in_.usage.Available();
  const uint64_t floor = Floors().Needed() - Floors().ForCompaction() / 2;
  return std::max({ExcessOver(available, floor) / 4,
                   ExcessOver(available, Floors().ForSnapshot()) / 32, kLeastDeletionBytes});
}

// Merged data beyond the limit has its own workspace, so that deleting it is not slow.
Workspace DiskLedger::DeletionWorkspace() const {
  const uint64_t merged = in_.usage.tier + in_.kept - in_.usage.unmerged;
  return merged > limit_ ? Workspace(merged, in_.usage.tier, merged) : workspace_;
}

uint64_t DiskLedger::DeletionRoomInWorkspace() const {
  const Workspace space = DeletionWorkspace();
  return std::min(ExcessOver(space.Mark(kLowestPaceMark), in_.usage.Committed()),
                  ExcessOver(space.Mark(kTombstoneMark), in_.usage.tier + in_.kept));
}

// On a slow disk or a busy machine, the cleaning may not keep up with any fixed amount. So the
// amount is halved for each unit beyond the marks, unless only deletions can make room.
uint64_t DiskLedger::LeastForDeletions() const {
  constexpr uint64_t kLeastDeletedPart = 16'384;
  constexpr uint64_t kMostHalvings = 6;
  const uint64_t least = std::max(limit_ / kLeastDeletedPart, kLeastDeletionBytes);
  if (!MayReachOwnLimit() || !SpaceWillBeFreed()) return least;
  const Workspace space = DeletionWorkspace();
  const uint64_t excess =
      std::max(ExcessOver(SettledBytes(), space.Mark(kLowestPaceMark)),
               ExcessOver(in_.usage.tier + in_.kept, space.Mark(kTombstoneMark)));
  const uint64_t unit = std::max<uint64_t>(space.Mark(1) - space.Mark(0), 1);
  return least >> std::min(excess / unit, kMostHalvings);
}

// Writers stop at the limit of a volume, so tombstones must not take the files there. If the data
// itself nearly fills the volume, the deletions matter more.
uint64_t DiskLedger::DeletionRoomBesideWriters() const {
  constexpr uint64_t kNearlyFullPercent = 92;
  const uint64_t nearly_full = PercentOf(volume_limit_, kNearlyFullPercent);
  const uint64_t tier = in_.usage.tier + in_.kept;
  if (tier - in_.usage.unmerged > nearly_full) return DiskUsage::kUnlimited;
  return std::min(ExcessOver(volume_limit_, in_.usage.Committed()), ExcessOver(nearly_full, tier));
}

// Another program may take all free space before the next measurement. Deletions then run on the
// reserve, so they may take only a part of that, however much is free now. The pages that they
// change must also fit into what is left of it, or no snapshot could apply them.
uint64_t DiskLedger::ForDeletions() const {
  const uint64_t of_reserve = in_.usage.IsTight()
                                  ? std::min(Floors().Needed() / 8, ForDeletionsOnVolume())
                                  : DiskUsage::kUnlimited;
  if (!in_.has_tier || !in_.can_reclaim) return of_reserve;
  const uint64_t room =
      MayReachOwnLimit() ? DeletionRoomInWorkspace() : DeletionRoomBesideWriters();
  return std::min(of_reserve, std::max(room / 8, LeastForDeletions()));
}

// Jobs and entries never get the room of the next snapshot or of further deletions.
uint64_t DiskLedger::VolumeBesideFloors() const {
  return ExcessOver(in_.usage.Available(),
                    in_.usage.preallocated + Floors().ForSnapshot() + Floors().ForDeletions());
}

// A job gets half of the volume's room, because the checkpoint keeps the tables that the last one
// has replaced. After the limit was lowered, the tier may exceed any mark, and a job then still
// gets the room of one or two ranges.
uint64_t DiskLedger::ForJob() const {
  const uint64_t on_volume = VolumeBesideFloors() / 2;
  if (!MayReachOwnLimit()) return on_volume;
  const uint64_t beside_tier =
      in_.usage.tier + in_.kept + workspace_.scale() / (IsOverfull() ? 16 : 24);
  const uint64_t end = std::max(workspace_.Mark(kJobMark), beside_tier);
  return std::min(on_volume, ExcessOver(end, in_.usage.Committed()));
}

// The space beyond the limit of the volume belongs to the log and to jobs that borrow the reserve.
uint64_t DiskLedger::ForJobWithoutLoan() const {
  const DiskUsage& usage = in_.usage;
  if (!IsTight()) return UINT64_MAX;
  return ExcessOver(volume_limit_, usage.total + usage.released + usage.pending + usage.compacting);
}

// A running job has counted on the space that is free now.
uint64_t DiskLedger::ForEntries() const {
  if (DeletionsMustWait()) return 0;
  return std::min(ForDeletionsOnVolume(),
                  ExcessOver(VolumeBesideFloors(), in_.usage.compacting) / 4);
}

uint64_t DiskLedger::ForLanding() const {
  return std::min(in_.usage.Available(), in_.usage.free_for_tier) / 8;
}

// A busy cache is always at its limit, and makes room for the record as it does for new keys.
uint64_t DiskLedger::ForUseRecord() const {
  const uint64_t most = limit_ / 16;
  uint64_t room = ExcessOver(own_limit_, in_.usage.total);
  if (IsTight()) room = std::min(room, ExcessOver(volume_limit_, SettledBytes()));
  return std::clamp(room, in_.drops ? most / 2 : 0, most);
}

// The history is gone before the other files reach the size at which writers wait. On a volume, it
// also lowers the limit, so it has to be gone before a cache deletes keys.
uint64_t DiskLedger::ForHistory() const {
  const DiskUsage& usage = in_.usage;
  if (usage.lacks_inodes) return 0;
  const uint64_t on_volume =
      in_.drops ? PercentOf(LimitOfCacheWithin(volume_limit_), kDropAbovePercent) : volume_limit_;
  const uint64_t limit = std::min(on_volume, MaxDiskOf(in_));
  const uint64_t unused = ExcessOver(limit - limit / 10, usage.Committed());
  // The operator has set aside the space of `max-disk` for this store.
  return in_.max_disk != 0 ? unused : std::min(usage.free / 10, unused);
}

// Other files lower the limit. A cache keeps all keys up to three quarters of it, but its files may
// still exceed a `max-disk` that was lowered.
uint64_t DiskLedger::ForOtherFiles() const {
  const uint64_t used = in_.usage.Committed();
  const uint64_t needed =
      in_.drops ? MostFileBytes(std::min(used + used / 3, MaxDiskOf(in_))) : used;
  return ExcessOver(volume_limit_ + in_.usage.history, std::max(needed, used));
}

uint64_t DiskLedger::ExpectedFreeBytes() const {
  if (!IsTight() || !in_.can_reclaim) return 0;
  return ExcessOver(TierCapacity(volume_limit_),
                    in_.usage.tier - (HasManyUnmerged() ? in_.usage.unmerged : 0));
}

bool DiskLedger::SnapshotDue(bool is_cleaning) const {
  const DiskUsage& usage = in_.usage;
  if (IsFarBelowLimit() && !FilesHeadroom().IsShort()) return false;
  // Only a snapshot shows whether the data in memory still fits.
  if (!in_.drops && !IsOverfull() && DataBytes() > limit_) return true;
  // The small files of two checkpoints differ in size, which is no reason for a third.
  const uint64_t urgent = workspace_.Margin(kUrgentSnapshotMargin);
  const uint64_t least =
      is_cleaning ? urgent : std::min(workspace_.scale() / 256, uint64_t{16} << 20);
  const Headroom files = FilesHeadroom();
  if (files.left <= files.band / 3 && usage.outside + usage.pending > in_.kept + least) return true;
  // Snapshots are rarer while the tier leaves room for more.
  const uint64_t room = ExcessOver(workspace_.Mark(kMergedTierMark), usage.tier + in_.kept);
  const uint64_t between = std::clamp(room / 2, workspace_.Margin(kSnapshotMargin),
                                      PercentOf(workspace_.scale(), kSnapshotMargin));
  if (usage.outside >= in_.outside_after_snapshot + between) return true;
  if (!ExceedsAnyLimit() || !SpaceWillBeFreed()) return false;
  const uint64_t released = usage.outside + (LacksVolume() ? usage.pending : 0);
  return released > in_.kept + (is_cleaning || IsOverfull() ? urgent : 0);
}

// No snapshot frees a table that a reader uses, so each further job would only add to the files.
// But writers that wait for the volume are soon refused, and need the jobs at once.
bool DiskLedger::RemovalPrecedesJob(uint64_t job_bytes) const {
  return ForJob() < job_bytes && in_.usage.obsolete > workspace_.TableBytes() && !LacksVolume();
}

bool DiskLedger::SnapshotPrecedesJobs() const {
  return LacksVolume() && in_.can_reclaim && DataBytes() <= volume_limit_ && SnapshotFreesSpace();
}

bool DiskLedger::LacksVolumeForJob(uint64_t job_bytes) const {
  return IsTight() && VolumeBesideFloors() / 2 < job_bytes;
}

bool DiskLedger::LacksVolumeForNextCompaction() const {
  return IsTight() && SettledBytes() + Floors().ForCompaction() / 2 > volume_limit_;
}

// A pass rewrites all live data, so a smaller share would multiply the bytes written.
bool DiskLedger::HasManyUnmerged() const {
  return in_.usage.unmerged >= std::max(ExcessOver(limit_, StayingBytes()) / 3,
                                        PercentOf(workspace_.scale(), kLeastUnmergedPercent));
}

// A rewrite has to shrink the log by an eighth, and by more than the log may still grow. A log that
// was just rewritten can be larger than its data is in memory, but would not shrink.
bool DiskLedger::RewriteDue() const {
  const DiskUsage& usage = in_.usage;
  const uint64_t obsolete = ExcessOver(usage.outside, usage.pending);
  return IsTight() && !usage.is_saved && obsolete > usage.outside / 8 &&
         obsolete > ExcessOver(volume_limit_, usage.outside + usage.pending);
}

bool DiskLedger::StepDue(bool may_drop) const {
  return in_.usage.tier > FullTierBytes() && ((may_drop && Evicts()) || HasManyUnmerged());
}

uint64_t DiskLedger::LeastLiveBytes() const { return PercentOf(TierCapacity(), kDropAbovePercent); }

// A cache is certain to get full. It begins early, because the last automatic compaction keeps all
// other work waiting.
bool DiskLedger::NeedsSmallJobs(bool did_before) const {
  const uint64_t percent = (in_.drops ? kIdlePercent / 4 : kIdlePercent) / (did_before ? 2 : 1);
  return !IsFarBelowLimit() || in_.usage.tier >= PercentOf(limit_, percent);
}

}  // namespace holdfast
