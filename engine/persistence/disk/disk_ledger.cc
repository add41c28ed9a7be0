#include "engine/persistence/disk/disk_ledger.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast {
namespace {

constexpr uint64_t kIdlePercent = 40;  // Below this share of the limit, a full compaction fits.
constexpr uint64_t kLeastGrantBytes = uint64_t{64} << 10;
constexpr uint64_t kLeastDeletionBytes = uint64_t{16} << 10;

// These are sixteenths of the spare space. Writers have their lowest pace from the first two sizes.
// A snapshot does not shrink the tier, so that may take only a part of the space.
constexpr uint64_t kTierSixteenths = 7;
constexpr uint64_t kFilesSixteenths = 14;
constexpr uint64_t kJobSixteenths = 13;

uint64_t LimitOfVolume(const DiskUsage& usage) {
  if (usage.free == DiskUsage::kUnlimited) return DiskUsage::kUnlimited;
  const ReservePlan floors{usage};
  const uint64_t kept_free =
      usage.copied + floors.ForCompaction() + floors.ForDeletions() + floors.Slack();
  return std::max<uint64_t>(ExcessOver(usage.total + usage.released + usage.Available(), kept_free),
                            1);
}

// The files may exceed a limit by this much. A tiny store needs more, because it has fixed costs.
uint64_t MarginOfLimit(uint64_t limit) {
  return limit / 50 + std::min(limit / 5, uint64_t{4} << 20);
}

// A cache is always at its limit. Beyond the limit of the volume, snapshots and steps would compete
// with the log for the last free space, and writes would be refused.
uint64_t LimitOfCacheWithin(uint64_t volume_limit) {
  return volume_limit - (volume_limit < DiskUsage::kUnlimited ? MarginOfLimit(volume_limit) : 0);
}

uint64_t MaxDiskOf(const DiskLedger::Inputs& inputs) {
  return inputs.max_disk == 0 ? DiskUsage::kUnlimited
                              : std::min(inputs.max_disk, DiskUsage::kUnlimited - 1);
}

DiskLedger::Inputs WithEffectivePolicy(DiskLedger::Inputs inputs) {
  if (inputs.is_syncing && LimitOfVolume(inputs.usage) < MaxDiskOf(inputs)) inputs.drops = false;
  // The deletions that would make room for the replica of a cache come behind the waiting write.
  if (inputs.follows_cache && inputs.max_disk != 0) {
    const uint64_t data = inputs.usage.tier + inputs.kept + inputs.usage.pending;
    inputs.max_disk = std::max(inputs.max_disk, data + data / 16);
  }
  return inputs;
}

// A job of a large store takes many seconds, and frees nothing before its end. Writers that got a
// fixed share of the room each second would use it up early and then stand still. So the pace falls
// with the square of the room, from a speed that does not depend on the size of the store.
uint64_t PaceWithin(uint64_t left, uint64_t band) {
  constexpr double kFullPaceBytes = 160e6;
  const double share = std::min(static_cast<double>(left) / static_cast<double>(band + 1), 1.0);
  return std::min(static_cast<uint64_t>(kFullPaceBytes * share * share), 8 * left);
}

}  // namespace

// The files may take about a quarter more than the data that must stay, if that needs more room.
DiskLedger::DiskLedger(const Inputs& inputs)
    : in_(WithEffectivePolicy(inputs)),
      volume_limit_(in_.is_loading ? DiskUsage::kUnlimited : LimitOfVolume(in_.usage)),
      own_limit_(in_.drops && !in_.is_syncing
                     ? std::min(MaxDiskOf(in_), LimitOfCacheWithin(volume_limit_))
                     : MaxDiskOf(in_)),
      limit_(std::min(own_limit_, volume_limit_)),
      full_bytes_(std::max(PercentOf(limit_, kFullPercent), StayingBytes())),
      spare_bytes_(ExcessOver(
          std::max(limit_ + MarginOfLimit(limit_), PercentOf(StayingBytes(), 124)), full_bytes_)) {
  HF_CHECK(limit_ > 0);
  HF_CHECK(in_.usage.unmerged <= in_.usage.tier);
  if (!in_.has_tier) in_.can_reclaim = in_.can_reclaim && RewriteDue();
}

// Each range has a few small tables, so a tiny store has only half as many ranges.
uint64_t DiskLedger::RangeBytes() const {
  constexpr uint64_t kSmallRangeBytes = uint64_t{5} << 19;
  const uint64_t usual = std::min(Scale(), 4 * in_.usage.tier) / 32;
  return std::max({usual, std::min(2 * usual, kSmallRangeBytes), 2 * TableBytes()});
}

bool DiskLedger::IsFarBelowLimit() const {
  return in_.usage.total < PercentOf(own_limit_, kIdlePercent) &&
         SettledBytes() < PercentOf(volume_limit_, kIdlePercent);
}

// Jobs may use half of their floor before writers have to wait. After FLUSHALL, nearly all tables
// are obsolete. The checkpoint links them too, so the next snapshot has to fit beside them. Without
// a tier, that sum would count the file of a running rewrite twice.
bool DiskLedger::LacksVolume() const {
  return SettledBytes() > volume_limit_ ||
         (in_.has_tier &&
          in_.usage.total + in_.usage.pending > volume_limit_ + Floors().ForCompaction() / 2);
}

// A pass rewrites all live data, so a smaller share would multiply the bytes written.
bool DiskLedger::HasManyUnmerged() const {
  return in_.usage.unmerged >= std::max(ExcessOver(limit_, StayingBytes()) / 3, Scale() / 50);
}

// On a nearly full volume, only jobs can use the whole spare space, because they get the reserve.
uint64_t DiskLedger::WithSpareOnVolume(uint64_t sixteenths) const {
  return std::min(WithSpare(sixteenths), volume_limit_);
}

// Changed data is briefly on disk twice, in a table and in a file of the spill log. That file can
// be as large as two tables, and the rest of the spare space takes only one. The band is at most
// half of what a snapshot can gain, or the writers would be slowed although nothing is to be freed.
DiskLedger::Headroom DiskLedger::RoomForFiles(uint64_t other_bytes) const {
  const uint64_t end = WithSpareOnVolume(kFilesSixteenths);
  const uint64_t spilled_later =
      std::min(ExcessOver(in_.usage.pending, TableBytes()), TableBytes());
  return {.left = ExcessOver(end, in_.usage.Committed() + spilled_later + other_bytes),
          .band = std::min(spare_bytes_ / 16 * 3, ExcessOver(end, TierAndKept()) / 2) + 1};
}

DiskLedger::WriteGrant DiskLedger::ForWriters() const {
  if (!HasLimit()) return {};
  const DiskUsage& usage = in_.usage;

  // Writes are refused if the files are too large, and nothing is going to change that.
  const bool data_may_fit =
      !IsOverfull() ||
      (Evicts() ? in_.kept <= limit_ / 2 : HasManyUnmerged() && StayingBytes() <= limit_);
  if (ExceedsAnyLimit() && !(in_.can_reclaim && (in_.has_tier ? data_may_fit : !ExceedsOwnLimit())))
    return {DiskAdmission::kRefused, 0};
  if (LacksVolume()) return {DiskAdmission::kHeld, 0};
  if (!in_.has_tier || !in_.can_reclaim) return {DiskAdmission::kOpen, ForWritersOnVolume()};

  // They wait until it is known whether the data of a database fits, or until a snapshot has freed
  // the spare space. They do not wait for work that grows with the store. That is a running job, or
  // the steps that shrink a tier after the limit was lowered a little.
  const uint64_t for_data = in_.drops ? UINT64_MAX : ExcessOver(limit_ + 1, DataBytes());
  const uint64_t lowered = std::min(usage.tier + spare_bytes_ / 2, PercentOf(limit_, 118));
  if (for_data == 0 || std::max(ExcessOver(usage.total, usage.compacting) + usage.pending,
                                SettledBytes()) > std::max(WithSpare(16), lowered))
    return {DiskAdmission::kHeld, 0};

  // They are slowed as the files, the tier or its level 0 grow. A step frees nothing until it has
  // drained that level, so its room falls from six ranges to two as the tier gets full.
  const Headroom files = RoomForFiles(in_.claimed + usage.released);
  Headroom tier;
  if (Evicts() || StepDue(/*may_drop=*/false)) {
    const uint64_t end = WithSpareOnVolume(kTierSixteenths);
    tier = {.left = ExcessOver(end, Evicts() ? usage.tier : TierAndKept()),
            .band = std::min(spare_bytes_ / 16 * 5, ExcessOver(end, StayingBytes()) / 2)};
  }
  const uint64_t ranges =
      RangeBytes() + std::min(ExcessOver(FullTierBytes(), usage.tier), 3 * RangeBytes());
  Headroom level_zero;
  if (!IsFarBelowLimit())
    level_zero = {ExcessOver(RangeBytes() + 3 * ranges / 2, usage.newest), ranges};
  if (files.left >= files.band && tier.left >= tier.band && level_zero.left >= level_zero.band) {
    // A write takes space in the log, in the spill log and in a table. Before the next measurement,
    // the history does not yield.
    const uint64_t room = std::min({ExcessOver(files.left, usage.history), tier.left, for_data});
    return {DiskAdmission::kOpen, std::max(room / 4, kLeastGrantBytes)};
  }
  uint64_t pace = for_data;
  for (const auto& [left, band] : {files, tier, level_zero})
    pace = std::min(pace, PaceWithin(left, band));
  // Each new byte is merged about six times, so the merges gain on writers at the lowest pace.
  const uint64_t lowest =
      std::max(std::min({usage.merge_speed / 30, limit_ / 400, files.left}),
               std::clamp(limit_ / 1600, kLeastGrantBytes, 8 * kLeastGrantBytes));
  return {DiskAdmission::kSlowed, std::max(pace, lowest),
          std::max(std::min(files.left, tier.left) / 3, lowest)};
}

uint64_t DiskLedger::ForWritersOnVolume() const {
  if (LacksVolume()) return 0;
  const uint64_t for_jobs = volume_limit_ + Floors().ForCompaction() / 2;
  const uint64_t room = std::min(volume_limit_ - SettledBytes(),
                                 ExcessOver(for_jobs, in_.usage.Committed() + in_.usage.released));
  return std::max(room / 2, kLeastGrantBytes);
}

bool DiskLedger::IsExhausted() const {
  return std::min(in_.usage.free, in_.usage.free_for_tier) < Floors().Slack() / 2 ||
         DeletionsMustWait();
}

// A deletion takes space in the log, and its tombstone takes about as much again. The grant is
// never 0, because only further deletions may make the steps worthwhile.
uint64_t DiskLedger::ForDeletionsOnVolume() const {
  const uint64_t available = in_.usage.Available();
  return std::max({ExcessOver(available, FloorOfDeletions()) / 4,
                   ExcessOver(available, Floors().ForSnapshot()) / 32, kLeastDeletionBytes});
}

// Another program may take the last free space before the next measurement. Deletions then run on
// the reserve, so they may take only a part of that. The pages that they change must also fit into
// what is left of it, or no snapshot could apply them. If the data that must stay leaves no spare
// space, only deletions can make some, so they get room beyond it.
uint64_t DiskLedger::ForDeletions() const {
  const uint64_t certain = Floors().Needed() + ExcessOver(in_.usage.free, DiskUsage::kSuddenBytes);
  const uint64_t of_reserve = std::min(certain / 8, ForDeletionsOnVolume());
  if (!in_.has_tier || !in_.can_reclaim) return of_reserve;
  const uint64_t room = std::min(
      ExcessOver(std::max(WithSpareOnVolume(kFilesSixteenths), PercentOf(StayingBytes(), 112)),
                 in_.usage.Committed()),
      ExcessOver(std::max(WithSpareOnVolume(kTierSixteenths + 2), PercentOf(StayingBytes(), 106)),
                 TierAndKept()));
  return std::min(of_reserve, std::max(room / 8, kLeastDeletionBytes));
}

// Jobs and entries never get the room of the next snapshot or of further deletions.
uint64_t DiskLedger::VolumeBesideFloors() const {
  return ExcessOver(in_.usage.Available(),
                    in_.usage.preallocated + Floors().ForSnapshot() + Floors().ForDeletions());
}

// A job gets half of the volume's room, because the checkpoint keeps the tables that the last one
// has replaced. After the limit was lowered, the tier may take all spare space, and a job then
// still gets the room of one or two ranges.
uint64_t DiskLedger::ForJob() const {
  const uint64_t end =
      std::max(WithSpare(kJobSixteenths), TierAndKept() + Scale() / (IsOverfull() ? 16 : 24));
  return std::min(VolumeBesideFloors() / 2, ExcessOver(end, in_.usage.Committed()));
}

uint64_t DiskLedger::ForJobBesideReserve() const {
  const DiskUsage& usage = in_.usage;
  return ExcessOver(volume_limit_, usage.total + usage.released + usage.pending + usage.compacting);
}

// A running job has counted on the space that is free now.
uint64_t DiskLedger::ForEntries() const {
  if (DeletionsMustWait()) return 0;
  return std::min(ForDeletionsOnVolume(),
                  ExcessOver(VolumeBesideFloors(), in_.usage.compacting) / 4);
}

// A busy cache is always at its limit, and makes room for the record as it does for new keys.
uint64_t DiskLedger::ForUseRecord() const {
  const uint64_t most = limit_ / 16;
  const uint64_t room =
      std::min(ExcessOver(own_limit_, in_.usage.total), ExcessOver(volume_limit_, SettledBytes()));
  return std::clamp(room, in_.drops ? most / 2 : 0, most);
}

// The history is gone before the other files reach the size at which writers wait. On a volume, it
// also lowers the limit, so it has to be gone before a cache deletes keys.
uint64_t DiskLedger::ForHistory() const {
  const DiskUsage& usage = in_.usage;
  if (usage.lacks_inodes) return 0;
  const uint64_t on_volume =
      in_.drops ? PercentOf(LimitOfCacheWithin(volume_limit_), kLeastLivePercent) : volume_limit_;
  const uint64_t limit = std::min(on_volume, MaxDiskOf(in_));
  const uint64_t unused = ExcessOver(limit - limit / 10, usage.Committed());
  // The operator has set aside the space of `max-disk` for this store.
  return in_.max_disk != 0 ? unused : std::min(usage.free / 10, unused);
}

// The lists are gone long before they could cost a write. A cache pays for small ones with keys.
uint64_t DiskLedger::ForNameLists() const {
  if (!HasLimit()) return DiskUsage::kUnlimited;
  if (LacksVolume()) return 0;
  const uint64_t unused = ExcessOver(LeastLiveBytes(), in_.usage.tier - in_.usage.name_lists);
  return std::max(unused, Evicts() ? limit_ / 20 : 0);
}

// Other files lower the limit. A cache keeps all keys up to three quarters of it, but its files may
// still exceed a `max-disk` that was lowered.
uint64_t DiskLedger::ForOtherFiles() const {
  const uint64_t used = in_.usage.Committed();
  const uint64_t limit = std::min(used + used / 3, MaxDiskOf(in_));
  const uint64_t needed = in_.drops ? limit + MarginOfLimit(limit + limit / 3) : used;
  return ExcessOver(volume_limit_ + in_.usage.history, std::max(needed, used));
}

uint64_t DiskLedger::ExpectedFreeBytes() const {
  if (in_.usage.free == DiskUsage::kUnlimited || !in_.can_reclaim) return 0;
  return ExcessOver(TierCapacity(volume_limit_),
                    in_.usage.tier - (HasManyUnmerged() ? in_.usage.unmerged : 0));
}

bool DiskLedger::StepDue(bool may_drop) const {
  return in_.usage.tier > FullTierBytes() && ((may_drop && Evicts()) || HasManyUnmerged());
}

bool DiskLedger::SnapshotDue(bool is_cleaning) const {
  const DiskUsage& usage = in_.usage;
  const Headroom files = RoomForFiles();
  if (IsFarBelowLimit() && files.left >= files.band) return false;
  // Only a snapshot shows whether the data in memory still fits.
  if (!in_.drops && !IsOverfull() && DataBytes() > limit_) return true;
  // The small files of two checkpoints differ in size, which is no reason for a third.
  const uint64_t usual = std::max(spare_bytes_ / 3, Scale() / 18);
  const uint64_t least = is_cleaning ? usual / 2 : std::min(Scale() / 256, uint64_t{16} << 20);
  if (files.left <= files.band / 3 && usage.outside + usage.pending > in_.kept + least) return true;
  // Snapshots are rarer while the tier leaves room for more.
  const uint64_t room = ExcessOver(WithSpare(kTierSixteenths), TierAndKept());
  if (usage.outside >=
      in_.outside_after_snapshot + std::max(usual, std::min(room / 2, Scale() / 8)))
    return true;
  if (!ExceedsAnyLimit() || ForWriters().admission == DiskAdmission::kRefused) return false;
  const uint64_t released = usage.outside + (LacksVolume() ? usage.pending : 0);
  return released > in_.kept + (is_cleaning || IsOverfull() ? usual / 2 : 0);
}

// No snapshot frees a table that a reader uses, so each further job would only add to the files.
// But writers that wait for the volume are soon refused, and need the jobs at once.
bool DiskLedger::RemovalPrecedesJob(uint64_t job_bytes) const {
  return ForJob() < job_bytes && in_.usage.obsolete > TableBytes() && !LacksVolume();
}

bool DiskLedger::SnapshotPrecedesJobs() const {
  return LacksVolume() && in_.can_reclaim && DataBytes() <= volume_limit_ && SnapshotFreesSpace();
}

bool DiskLedger::LacksVolumeForJob(uint64_t job_bytes) const {
  return VolumeBesideFloors() / 2 < job_bytes;
}

bool DiskLedger::LacksVolumeForNextCompaction() const {
  return SettledBytes() + Floors().ForCompaction() / 2 > volume_limit_;
}

// A rewrite has to shrink the log by an eighth, and by more than the log may still grow. A log that
// was just rewritten can be larger than its data is in memory, but would not shrink.
bool DiskLedger::RewriteDue() const {
  const DiskUsage& usage = in_.usage;
  const uint64_t obsolete = ExcessOver(usage.outside, usage.pending);
  return !usage.is_saved && obsolete > usage.outside / 8 &&
         obsolete > ExcessOver(volume_limit_, usage.outside + usage.pending);
}

// A cache is certain to get full. It begins early, because the last automatic compaction keeps all
// other work waiting.
bool DiskLedger::NeedsSmallJobs(bool did_before) const {
  const uint64_t percent = (in_.drops ? kIdlePercent / 4 : kIdlePercent) / (did_before ? 2 : 1);
  return !IsFarBelowLimit() || in_.usage.tier >= PercentOf(limit_, percent);
}

}  // namespace holdfast
