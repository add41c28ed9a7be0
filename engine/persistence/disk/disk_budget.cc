#include "engine/persistence/disk/disk_budget.h"

#include <algorithm>
#include <bit>

#include "holdfast/check.h"

namespace holdfast {
namespace {

// These are percentages of the limit.
constexpr uint64_t kIdlePercent = 40;  // below this, even a full compaction fits
constexpr uint64_t kDropAbovePercent = 75;
constexpr uint64_t kDropDownToPercent = 60;
// A compaction rewrites all live data, so a smaller share would multiply the bytes written.
constexpr uint64_t kUnmergedPercent = 15;
constexpr uint64_t kLeastUnmergedPercent = 2;
constexpr uint64_t kMostUnmergedPercent = 22;

// These two are percentages of the room for the tier.
constexpr uint64_t kStepAbovePercent = 85;
constexpr uint64_t kMostSteppedPercent = 115;

// The space above 85% of the limit is the workspace for the log, for jobs and for the tables that
// they replace. Its marks and margins are given in units, of which it has 40. A unit is 1% of a
// small limit. The jobs of a large store are smaller parts of it, and so are its units.
constexpr uint64_t kWorkspaceUnits = 40;
constexpr uint64_t kLeastScalePercent = 42;
constexpr uint64_t kSmallLimitBytes = uint64_t{400} << 20;

constexpr uint64_t kSnapshotMargin = 12;
constexpr uint64_t kUrgentSnapshotMargin = 6;
constexpr uint64_t kAdmittedMargin = 4;  // between two measurements
constexpr uint64_t kDroppingSlowedMark = 27;
// Writers wait if the work that they have caused would take the files beyond the first of these.
// Compactions stay below the second, which leaves the rest for the flush of the spill log.
constexpr uint64_t kCeilingMark = 30;
constexpr uint64_t kCompactionCeilingMark = 35;

// A cache that cleans steadily keeps its steps below the mark at which its writers stop. They are
// slowed before that, according to the room that is left. A snapshot does not shrink the tier,
// so their pace also falls as the tier nears a mark of its own.
constexpr uint64_t kSteadySlowedMark = 20;
constexpr uint64_t kSteadyCompactionCeilingMark = 29;
constexpr uint64_t kSteadyHeldMark = 33;
// The lowest pace adds little to a large cache, so its writers keep that pace up to this mark.
constexpr uint64_t kLargeHeldMark = 38;
constexpr uint64_t kSteadySlowedTierMark = 3;
constexpr uint64_t kSteadyTierMark = 13;

// Writers are slowed between these sizes of level 0, which are numbers of ranges.
constexpr uint64_t kSlowedBacklogRanges = 2;
constexpr uint64_t kMostBacklogRanges = 6;
// A step frees nothing until it has drained level 0, so a cache must not get full with a backlog.
constexpr uint64_t kSlowedBacklogRangesWhenFull = 1;
constexpr uint64_t kMostBacklogRangesWhenFull = 2;

// The lowest pace of slowed writers is at most this part of the limit.
constexpr uint64_t kLeastPacePart = 400;

// A volume may be full only for a moment, and its limit rises when a compaction has split the
// largest tables. It is therefore measured again before more than this is deleted.
constexpr double kMostDroppedShareOnVolume = 0.3;

constexpr uint64_t kTablesPerScale = 64;
constexpr uint64_t kMostUnitsPerTable = 2;
constexpr uint64_t kLeastScaleBytes = uint64_t{2} << 20;
constexpr uint64_t kLargestTableBytes = uint64_t{32} << 20;

// Limits go up to 2^63, so the product must not be formed first.
constexpr uint64_t PercentOf(uint64_t bytes, uint64_t percent) {
  return bytes / 100 * percent + bytes % 100 * percent / 100;
}

// A unit of the workspace is 1% of this size.
uint64_t LeastWorkspaceScale(uint64_t limit) {
  return std::max(std::min(limit, kSmallLimitBytes), PercentOf(limit, kLeastScalePercent));
}

bool IsLarge(uint64_t limit) { return LeastWorkspaceScale(limit) > kSmallLimitBytes; }

// A job of a large store takes many seconds, and frees nothing before its end. Writers that got a
// fixed share of the room each second would use it up early and then stand still. So the pace falls
// with the square of the room, from a speed that does not depend on the size of the store.
uint64_t PaceFor(uint64_t room, uint64_t full_room) {
  constexpr double kFullPaceBytes = 160e6;
  constexpr double kMostTimesRoom = 4;
  const auto bytes = static_cast<double>(room);
  const double share = std::min(bytes / static_cast<double>(full_room + 1), 1.0);
  return static_cast<uint64_t>(std::min(kFullPaceBytes * share * share, kMostTimesRoom * bytes));
}

// Each new byte is merged about six times, so the merges gain on writers that keep to this pace.
// A small store spends most of its time on other work than merging.
uint64_t PaceBesideMerges(const DiskBudget& budget) {
  constexpr uint64_t kMergedBytesPerWrittenByte = 30;
  return std::min(budget.usage.merge_speed / kMergedBytesPerWrittenByte,
                  budget.limit / kLeastPacePart);
}

// Piece tables are cleaned one by one, so a backlog of them needs no more room or work later.
bool CompactionLags(const DiskBudget& budget) {
  const DiskUsage& usage = budget.usage;
  return !budget.evicts_in_steps && budget.CompactionDue() &&
         usage.unmerged - usage.unmerged_pieces + usage.pending >
             PercentOf(budget.limit, kMostUnmergedPercent);
}

// A cache may exceed max-disk while it makes room. The space beyond a volume's limit is reserved.
bool MayExceedLimit(const DiskBudget& budget) { return budget.drops && budget.spare == 0; }

}  // namespace

// A large limit gets a margin beyond its workspace, for what the measurements miss.
uint64_t MostFileBytes(uint64_t limit) {
  constexpr uint64_t kLeastPercent = 103;
  const uint64_t workspace = PercentOf(LeastWorkspaceScale(limit), kWorkspaceUnits);
  return std::max(PercentOf(limit, kStepAbovePercent) + workspace, PercentOf(limit, kLeastPercent));
}

uint64_t LargestLimitWithin(uint64_t file_bytes) {
  uint64_t limit = 0;
  for (uint64_t bit = std::bit_floor(file_bytes); bit != 0; bit /= 2) {
    if (MostFileBytes(limit + bit) <= file_bytes) limit += bit;
  }
  return limit;
}

// The files may take a quarter more than the data that cannot be deleted, if that needs more room.
// A cache of rounds needs that room too, because only new writes make its next round due.
uint64_t DiskBudget::WorkspaceScale() const {
  if (spare != 0) return limit;
  const uint64_t staying =
      std::min(kept + (CleansSteadily() ? LeastLiveBytes() : usage.tier - usage.unmerged), limit);
  const uint64_t wanted = staying + staying / 4;
  const uint64_t workspace = wanted - std::min(wanted, PercentOf(limit, kStepAbovePercent));
  return staying == limit
             ? limit
             : std::clamp(workspace / kWorkspaceUnits * 100, LeastWorkspaceScale(limit), limit);
}

uint64_t DiskBudget::Mark(uint64_t units) const {
  return PercentOf(limit, kStepAbovePercent) + PercentOf(WorkspaceScale(), units);
}

uint64_t DiskBudget::Margin(uint64_t units) const {
  return PercentOf(Scale() - limit + WorkspaceScale(), units);
}

// Snapshots are rarer while the tier leaves room for more.
uint64_t DiskBudget::BytesBetweenSnapshots() const {
  const uint64_t mark = Mark(kSteadySlowedMark);
  const uint64_t room = mark - std::min(mark, usage.tier + kept);
  return std::clamp(room / 2, Margin(kSnapshotMargin), PercentOf(Scale(), kSnapshotMargin));
}

uint64_t DiskBudget::Room() const { return limit - std::min(kept, limit / 2); }

bool DiskBudget::CleansSteadily() const {
  return MayExceedLimit(*this) && can_drop &&
         (evicts_in_steps || usage.tier - usage.pieces < usage.tier / 4);
}

// A step does not know where the space of a large key lies, so it cannot free that at once.
bool DiskBudget::SuitsSteps(uint64_t live_bytes) const {
  return MayExceedLimit(*this) && can_reclaim && can_drop && live_bytes <= MostSteppedBytes() &&
         usage.large_keys <= usage.tier / 4;
}

uint64_t DiskBudget::LeastLiveBytes() const { return PercentOf(Room(), kDropAbovePercent); }

// After the limit was lowered by much, one round copies less than steps would.
uint64_t DiskBudget::MostSteppedBytes() const { return PercentOf(Room(), kMostSteppedPercent); }

// A cache is certain to get full. It begins early, because the last automatic compaction keeps all
// other work waiting.
bool DiskBudget::NeedsSmallJobs(bool did_before) const {
  const uint64_t percent = (drops ? kIdlePercent / 4 : kIdlePercent) / (did_before ? 2 : 1);
  return !FarBelowLimit() || usage.tier >= PercentOf(limit, percent);
}

// The checkpoint keeps the tables that a step replaces. A step still waits for a snapshot no sooner
// than the writers do, because they would otherwise take all the room that it frees.
bool DiskBudget::StepDue() const {
  return usage.tier > PercentOf(Room(), kStepAbovePercent) &&
         (Committed() <= Mark(kSteadyHeldMark) || !SnapshotDue(/*compacting=*/true));
}

uint64_t DiskBudget::Used() const {
  return spare == 0 ? usage.total : usage.tier + usage.outside + usage.pending;
}

// The files will take this much when the running compactions and the next snapshot have written.
uint64_t DiskBudget::Committed() const {
  return std::max(usage.total, usage.tier + usage.outside + usage.compacting) + usage.pending;
}

uint64_t DiskBudget::Ceiling() const { return spare == 0 ? Mark(kCeilingMark) : limit + spare; }

// A write takes space in the log, and again in the tier.
uint64_t DiskBudget::Allowance() const {
  constexpr uint64_t kLeastBytes = uint64_t{64} << 10;
  if (limit == 0) return UINT64_MAX;
  // Released history slows the writers until it is gone, but never stops them.
  const uint64_t committed = Committed() + usage.released;
  const uint64_t room = Ceiling() - std::min(Ceiling(), committed);
  if (spare != 0) return std::max(std::min(room, limit - std::min(limit, Used())) / 2, kLeastBytes);
  if (!can_reclaim) return UINT64_MAX;
  constexpr uint64_t kMostLeastPaceBytes = uint64_t{512} << 10;
  const uint64_t least_pace = std::clamp(limit / kLeastPacePart, kLeastBytes, kMostLeastPaceBytes);
  const uint64_t beside_merges = PaceBesideMerges(*this);
  const uint64_t by_backlog =
      std::max({PaceByBacklog().value_or(UINT64_MAX), beside_merges, least_pace});
  if (CleansSteadily() && !CompactionLags(*this)) {
    const auto room_below = [this](uint64_t units, uint64_t bytes) {
      return Mark(units) - std::min(Mark(units), bytes);
    };
    const uint64_t in_files = room_below(kSteadyHeldMark, committed);
    const uint64_t in_tier = room_below(kSteadyTierMark, usage.tier);
    // Slowed writers get it in many small parts, and others at once.
    if (Admission() == DiskAdmission::kOpen)
      return std::max(std::min(in_files, in_tier) / 3, least_pace);
    // The snapshot that frees these files takes long only in a large store.
    const uint64_t by_files =
        IsLarge(limit) ? PaceFor(in_files, Mark(kSteadyHeldMark) - Mark(kSteadySlowedMark))
                       : in_files;
    const uint64_t by_tier = PaceFor(in_tier, Mark(kSteadyTierMark) - Mark(kSteadySlowedTierMark));
    // A tier that has grown further shows that the merges do not gain on the writers.
    const uint64_t lowest = usage.tier < Mark(kSteadySlowedMark) ? beside_merges : 0;
    const uint64_t pace = std::max(std::min({by_files, by_tier, by_backlog}), lowest);
    return std::max(std::min(in_files, pace), least_pace);
  }
  // What lands beyond the room of one compaction costs another pass over the whole tier.
  const uint64_t step =
      PercentOf(WorkspaceScale(), kAdmittedMargin) / (CompactionLags(*this) ? 8 : 1);
  return std::max(FarBelowLimit() ? room / 4 : std::min({room / 2, step, by_backlog}), kLeastBytes);
}

// Returns nothing while the compactions keep up with the new tables.
std::optional<uint64_t> DiskBudget::PaceByBacklog() const {
  const uint64_t range = RangeBytes();
  const uint64_t full = PercentOf(Room(), kStepAbovePercent);
  const uint64_t left = evicts_in_steps ? full - std::min(full, usage.tier) : DiskUsage::kUnlimited;
  const uint64_t slowed =
      std::min(kSlowedBacklogRanges * range, kSlowedBacklogRangesWhenFull * range + left);
  if (spare != 0 || FarBelowLimit() || usage.newest <= slowed) return std::nullopt;
  const uint64_t most =
      std::min(kMostBacklogRanges * range, kMostBacklogRangesWhenFull * range + left);
  return PaceFor(most - std::min(most, usage.newest), most - slowed);
}

// After the limit was lowered, the files may exceed it by any amount.
uint64_t DiskBudget::RoomForCompaction() const {
  constexpr uint64_t kPartOfLargeTier = 8;
  uint64_t most = Mark(kCompactionCeilingMark);
  if (usage.tier + kept > most) return Scale() / kPartOfLargeTier;
  if (CleansSteadily()) {
    // Its writers are paced, so they need less of a margin.
    most = Mark(kSteadyCompactionCeilingMark);
    return std::max(most - std::min(most, Committed()), TableBytes());
  }
  // What writers may add before the next measurement takes room in the log and in the tier.
  const uint64_t admitted = std::min(Ceiling() - std::min(Ceiling(), Committed()),
                                     PercentOf(WorkspaceScale(), 2 * kAdmittedMargin));
  return most - std::min(most, Committed() + admitted);
}

bool DiskBudget::FarBelowLimit() const { return Used() < PercentOf(limit, kIdlePercent); }

// After the limit was lowered, steps that are sized by the limit alone would be far too many.
uint64_t DiskBudget::Scale() const { return std::max({limit, usage.tier, kLeastScaleBytes}); }

// Each step has a fixed cost and takes about one table, so tables are as large as the marks allow.
uint64_t DiskBudget::TableBytes() const {
  return std::min({Scale() / kTablesPerScale,
                   PercentOf(LeastWorkspaceScale(Scale()), kMostUnitsPerTable),
                   kLargestTableBytes});
}

// Each range has a few small tables, so a small store has only half as many ranges.
uint64_t DiskBudget::RangeBytes() const {
  constexpr uint64_t kRangesPerLimit = 32;
  const uint64_t usual = std::min(Scale(), 4 * usage.tier) / kRangesPerLimit;
  return std::max(
      {usual, std::min(2 * usual, LeastWorkspaceScale(Scale()) / 16), 2 * TableBytes()});
}

// Near the limit a compaction starts when half of the room that the last one left is used.
bool DiskBudget::CompactionDue() const {
  HF_CHECK(limit > 0);
  if (FarBelowLimit() || usage.unmerged < PercentOf(Scale(), kLeastUnmergedPercent)) return false;
  const uint64_t left = Room() - std::min(Room(), usage.tier);
  return usage.unmerged >= std::min(left, PercentOf(limit, kUnmergedPercent));
}

bool DiskBudget::SnapshotDue(bool compacting) const {
  // The small files of two checkpoints differ in size, which is no reason for a third.
  constexpr uint64_t kLeastPart = 256;
  const uint64_t step = compacting ? Margin(kUrgentSnapshotMargin) : Scale() / kLeastPart;
  if (Committed() > Ceiling() && usage.outside + usage.pending > kept + step) return true;
  if (FarBelowLimit()) return false;
  if (usage.outside >= outside_after_snapshot + BytesBetweenSnapshots()) return true;
  // No round may be coming that would end the pacing of writers for these changes.
  if (CleansSteadily() && CompactionLags(*this) && usage.pending >= BytesBetweenSnapshots())
    return true;
  if (Used() <= limit || !RoomIsComing()) return false;
  // A compaction waits for each snapshot, so it gets extra ones only if writers wait as well.
  if (compacting && MayExceedLimit(*this) && usage.total <= Mark(kDroppingSlowedMark)) return false;
  const bool worth_waiting = compacting || Overfull();
  const uint64_t released = usage.outside + (spare == 0 ? 0 : usage.pending);
  return released > kept + (worth_waiting ? Margin(kUrgentSnapshotMargin) : 0);
}

double DiskBudget::ShareToDrop(uint64_t live_bytes) const {
  if (!drops || live_bytes <= LeastLiveBytes()) return 0;
  const uint64_t excess = live_bytes - PercentOf(Room(), kDropDownToPercent);
  HF_CHECK(excess <= live_bytes);
  const double share = static_cast<double>(excess) / static_cast<double>(live_bytes);
  return follows_volume ? std::min(share, kMostDroppedShareOnVolume) : share;
}

// Until they are compacted, it is not known how many older rows the unmerged tables replace.
bool DiskBudget::RoomIsComing() const {
  HF_CHECK(usage.unmerged <= usage.tier);
  if (!can_reclaim) return false;
  if (!Overfull() || (drops && can_drop && kept <= limit / 2)) return true;
  return CompactionDue() && usage.tier - usage.unmerged + kept <= limit;
}

uint64_t DiskBudget::ExpectedRoom() const {
  if (limit == 0 || !can_reclaim) return 0;
  const uint64_t staying = usage.tier - (CompactionDue() ? usage.unmerged : 0);
  return Room() - std::min(Room(), staying);
}

// On a volume, Used omits the obsolete tables that RocksDB has yet to remove. After FLUSHALL,
// nearly all tables are obsolete. The checkpoint links them too, so the next snapshot has to fit
// beside them. Without a tier, this sum would count the file of a running rewrite twice.
bool DiskBudget::SnapshotLacksRoom() const {
  return spare != 0 && has_tier && usage.total + usage.pending > Ceiling();
}

// The writers go on at the lowest pace instead of waiting for work that grows with the store. That
// is a job that fits into no room, because its table is from a time without this limit, or the
// steps that shrink a tier after the limit was lowered a little.
bool DiskBudget::SteadyCacheIsFull() const {
  const uint64_t without_jobs =
      std::max(usage.total - std::min(usage.total, usage.compacting), usage.tier + usage.outside);
  const uint64_t beside_tier = usage.tier + PercentOf(WorkspaceScale(), kSteadySlowedMark);
  const uint64_t highest = PercentOf(limit, kStepAbovePercent) + PercentOf(limit, kSteadyHeldMark);
  const uint64_t usual = Mark(IsLarge(limit) ? kLargeHeldMark : kSteadyHeldMark);
  return without_jobs + usage.pending > std::min(std::max(beside_tier, usual), highest);
}

DiskAdmission DiskBudget::Admission() const {
  HF_CHECK(limit > 0);
  const bool may_exceed = MayExceedLimit(*this);
  const bool over = Used() > (may_exceed ? Mark(kDroppingSlowedMark) : limit);
  if (!RoomIsComing())
    return (over && Used() > limit) || SnapshotLacksRoom() ? DiskAdmission::kRefused
                                                           : DiskAdmission::kOpen;
  const bool is_full = CleansSteadily() ? SteadyCacheIsFull() : Committed() > Ceiling();
  if (is_full || (over && !may_exceed)) return DiskAdmission::kHeld;
  const bool nears_ceiling =
      CleansSteadily() && Committed() + usage.released > Mark(kSteadySlowedMark);
  const bool steps_lag = evicts_in_steps && usage.tier > Mark(kSteadySlowedTierMark);
  return over || nears_ceiling || steps_lag || PaceByBacklog() || CompactionLags(*this)
             ? DiskAdmission::kSlowed
             : DiskAdmission::kOpen;
}

DiskBudget DiskBudgets::Smaller() const {
  if (configured.limit != 0 && (volume.limit == 0 || configured.limit <= volume.limit))
    return configured;
  DiskBudget budget = volume;
  if (budget.limit == 0) budget.limit = DiskUsage::kUnlimited;
  return budget;
}

uint64_t DiskBudgets::Allowance() const {
  return std::min(configured.Allowance(), volume.Allowance());
}

}  // namespace holdfast
