#include "engine/persistence/disk/history_retention.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "aof/read/log_history.h"
#include "aof/write/log_front.h"
#include "engine/config/config.h"
#include "engine/core/cluster_role.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/lack_of_space.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {
namespace {

// From this size, released history is removed in the background, if as much is free meanwhile.
constexpr uint64_t kSlowRemovalBytes = uint64_t{64} << 20;

uint64_t BytesReleasedBy(const HistoryStep& step, std::span<const MeasuredPeriod> periods) {
  if (step.kind == HistoryStep::Kind::kMerge) return periods[step.period].start_bytes;
  uint64_t bytes = 0;
  for (const MeasuredPeriod& period : periods.first(step.period + 1))
    bytes += period.start_bytes + period.log_bytes;
  return bytes;
}

}  // namespace

HistoryRetention::HistoryRetention(Core& core, const DataDirectory& directory,
                                   const SaveScheduler& scheduler)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      opened_ms_(core.clock().NowMs()),
      remover_(core.file_system()) {}

// A store without a cold tier can replace its catalog until its log is open.
LogCatalog* HistoryRetention::Catalog() const {
  const bool is_stable = directory_.has_tier() || core_.log().writer() != nullptr;
  return is_stable ? directory_.catalog() : nullptr;
}

aof::Manifest HistoryRetention::CurrentManifest() const {
  LogCatalog* catalog = Catalog();
  return catalog != nullptr ? catalog->manifest() : aof::Manifest();
}

std::span<const aof::CheckpointEntry> HistoryRetention::HistoryOfNode(
    const aof::Manifest& manifest) const {
  const auto kept = static_cast<size_t>(core_.config().Integer("snapshot-keep"));
  if (core_.role() == nullptr || manifest.checkpoints.size() <= kept) return {};
  return std::span(manifest.checkpoints).first(manifest.checkpoints.size() - kept);
}

int64_t HistoryRetention::KeepMs() const {
  const std::vector<std::string> words = core_.config().Words("history-keep");
  HF_CHECK(!words.empty());
  return ParseInteger(words.front()).value_or(0) * 1000;
}

void HistoryRetention::ReleaseIfDiskIsFull() {
  constexpr uint64_t kBytesForStart = uint64_t{4} << 20;
  HF_CHECK(!directory_.has_tier() && directory_.writer() == nullptr);
  if (directory_.catalog() == nullptr) return;
  const aof::Manifest manifest = directory_.catalog()->manifest();
  const size_t periods = manifest.retained.size() + HistoryOfNode(manifest).size();
  if (periods == 0) return;
  const Result<uint64_t> free = core_.file_system().FreeBytes(directory_.LogDirectory());
  if (free && *free < kBytesForStart) {
    CarryOut({.kind = HistoryStep::Kind::kRelease, .period = periods - 1}, manifest,
             /*in_background=*/false);
  }
}

void HistoryRetention::PrepareSave() {
  if (LogCatalog* catalog = Catalog()) catalog->SetKeepsHistory(KeepMs() > 0 && has_space_.load());
  // After a manifest without a log, a start could not tell that the released logs are obsolete.
  if (core_.log().active() == nullptr) remover_.Wait();
}

void HistoryRetention::FinishSave() {
  if (KeepMs() == 0) remover_.Wait();
}

bool HistoryRetention::IsTrimDue() const {
  const UnixMs end_ms = oldest_end_ms_.load();
  if (end_ms == 0 || core_.loading()) return false;
  return core_.clock().NowMs() - end_ms >= KeepMs() ||
         WritesLackSpace(core_, directory_, scheduler_);
}

uint64_t HistoryRetention::Allowance(DiskUsage usage, bool has_history) const {
  if (WritesLackSpace(core_, directory_, scheduler_)) return 0;
  // The meter does not know the free space of a file system that the program implements.
  if (has_history && usage.free == DiskUsage::kUnlimited) {
    const Result<uint64_t> free = core_.file_system().FreeBytes(directory_.LogDirectory());
    usage.free = std::min(free.value_or(usage.free), usage.free);
  }
  // The files that are being removed must not cost the rest of the history.
  usage.free = std::min(usage.free + std::exchange(usage.released, 0), DiskUsage::kUnlimited);
  const config::Config& config = core_.config();
  return DiskLedger({.max_disk = static_cast<uint64_t>(config.Integer("max-disk")),
                     .drops = config.Enum<config::MaxDiskPolicy>("max-disk-policy") ==
                              config::MaxDiskPolicy::kDropColdest,
                     .usage = usage})
      .ForHistory();
}

Result<HistoryRetention::FileFacts> HistoryRetention::ReadFacts(
    const aof::LogFileEntry& file) const {
  FileSystem& files = core_.file_system();
  const std::string path = aof::JoinPath(directory_.LogDirectory(), file.name);
  if (file.type == aof::LogFileType::kCheckpoint) {
    const snapshot::CheckpointMetadata metadata =
        HF_TRY(snapshot::ReadCheckpoint(files, path, snapshot::TableChecks::kNone));
    return FileFacts{.time_ms = metadata.cut_ms, .cut_frame = metadata.cut_frame};
  }
  // The files of Redis have no time, but they are older than this process.
  const aof::LogFileFacts facts = HF_TRY(aof::ReadLogFileFacts(files, path));
  return FileFacts{.time_ms = facts.first_frame_ms != 0 ? facts.first_frame_ms : opened_ms_,
                   .bytes = facts.bytes,
                   .has_writes = facts.has_writes};
}

// A file that cannot be read for the moment counts as new, and is read again the next time.
HistoryRetention::FileFacts HistoryRetention::FactsOf(const aof::LogFileEntry& file) {
  facts_.insert(previous_facts_.extract(file.name));
  if (const auto known = facts_.find(file.name); known != facts_.end()) return known->second;
  const Result<FileFacts> read = ReadFacts(file);
  const bool is_missing = !read && (read.error().code == ErrorCode::kNotFound ||
                                    read.error().code == ErrorCode::kCorruption);
  const FileFacts facts =
      read.value_or(FileFacts{.time_ms = core_.clock().NowMs(), .is_missing = is_missing});
  if (read || is_missing) facts_.emplace(file.name, facts);
  return facts;
}

HistoryRetention::FileFacts HistoryRetention::FactsOf(const aof::CheckpointEntry& checkpoint) {
  return FactsOf(
      aof::LogFileEntry{.name = checkpoint.name, .type = aof::LogFileType::kCheckpoint, .id = {}});
}

// Returns the time of the oldest checkpoint that the Raft log continues, or 0.
UnixMs HistoryRetention::StartOfNode(const aof::Manifest& manifest) {
  for (const aof::CheckpointEntry& entry : manifest.checkpoints) {
    const FileFacts facts = FactsOf(entry);
    if (facts.cut_frame && core_.role()->LogBytesBetween(*facts.cut_frame, *facts.cut_frame))
      return facts.time_ms;
  }
  return 0;
}

// Returns the earliest time that can be restored without the retained files, or 0.
UnixMs HistoryRetention::StartOfListedFiles(const aof::Manifest& manifest) {
  if (core_.role() != nullptr) return StartOfNode(manifest);
  for (const aof::CheckpointEntry& entry : manifest.checkpoints) {
    if (entry.log_sequence) return FactsOf(entry).time_ms;
  }
  if (manifest.base) return FactsOf(*manifest.base).time_ms;
  if (!manifest.checkpoints.empty() || manifest.incremental.empty()) return 0;
  // This file is still growing, so only its time is remembered.
  if (const UnixMs known_ms = earliest_ms(); known_ms != 0) return known_ms;
  return ReadFacts(manifest.incremental.front()).value_or(FileFacts()).time_ms;
}

std::vector<MeasuredPeriod> HistoryRetention::MeasurePeriods(
    const aof::Manifest& manifest, std::span<const uint64_t> checkpoint_bytes) {
  std::vector<MeasuredPeriod> periods;
  for (const aof::HistoryPeriod& retained : manifest.retained) {
    const FileFacts start = FactsOf(retained.start.value_or(retained.logs.front()));
    MeasuredPeriod period{.begin_ms = start.time_ms,
                          .end_ms = StartOfListedFiles(manifest),
                          .start_bytes = retained.start ? start.bytes : 0,
                          .log_files = retained.logs.size(),
                          .lacks_start = start.is_missing,
                          .is_idle = retained.HasCheckpoint(),
                          .has_gap = periods.size() < manifest.FirstConnectedPeriod()};
    if (retained.HasCheckpoint() && !checkpoint_bytes.empty()) {
      period.start_bytes = checkpoint_bytes.front();
      checkpoint_bytes = checkpoint_bytes.subspan(1);
    }
    for (const aof::LogFileEntry& log : retained.logs) {
      const FileFacts facts = FactsOf(log);
      period.log_bytes += facts.bytes;
      period.is_idle = period.is_idle && !facts.has_writes;
      period.has_gap = period.has_gap || facts.is_missing;
    }
    if (!periods.empty()) periods.back().end_ms = period.begin_ms;
    periods.push_back(period);
  }
  HF_CHECK(checkpoint_bytes.empty());
  return periods;
}

// The sizes decide how many periods there are, because `snapshot-keep` may have changed since they
// were measured.
std::vector<MeasuredPeriod> HistoryRetention::MeasureNodePeriods(
    const aof::Manifest& manifest, std::span<const uint64_t> checkpoint_bytes) {
  std::vector<MeasuredPeriod> periods(checkpoint_bytes.empty() ? HistoryOfNode(manifest).size()
                                                               : checkpoint_bytes.size());
  if (periods.empty()) return periods;
  HF_CHECK(periods.size() < manifest.checkpoints.size());
  FileFacts end = FactsOf(manifest.checkpoints[periods.size()]);
  for (size_t i = periods.size(); i-- > 0;) {
    const FileFacts start = FactsOf(manifest.checkpoints[i]);
    std::optional<uint64_t> log_bytes = 0;
    if (start.cut_frame)
      log_bytes = core_.role()->LogBytesBetween(*start.cut_frame, end.cut_frame.value_or(0));
    periods[i] = {.begin_ms = start.time_ms,
                  .end_ms = end.time_ms,
                  .start_bytes = checkpoint_bytes.empty() ? 0 : checkpoint_bytes[i],
                  .log_bytes = log_bytes.value_or(0),
                  .lacks_start = start.is_missing,
                  .has_gap = !log_bytes};
    if (start.cut_frame) end = start;
  }
  return periods;
}

// A checkpoint that cannot be read for the moment may need the whole log.
void HistoryRetention::ProtectLogOfNode(const aof::Manifest& manifest) {
  for (const aof::CheckpointEntry& entry : manifest.checkpoints) {
    const FileFacts facts = FactsOf(entry);
    if (!facts.is_missing) return core_.role()->KeepLogAfter(facts.cut_frame.value_or(0));
  }
}

// A node reads its whole log when it starts, and keeps the position of each entry in memory. So its
// logs have a second limit, which only the newest period may exceed.
std::optional<HistoryStep> HistoryRetention::NextStep(std::span<const MeasuredPeriod> periods,
                                                      const HistoryLimits& limits) const {
  constexpr uint64_t kPartOfRetention = 4;
  const std::optional<HistoryStep> step = NextHistoryStep(periods, limits);
  if (core_.role() == nullptr || periods.empty() ||
      (step && step->kind == HistoryStep::Kind::kRelease))
    return step;
  std::vector<MeasuredPeriod> logs(periods.begin(), periods.end());
  for (MeasuredPeriod& period : logs) period.start_bytes = 0;
  const auto retention = static_cast<uint64_t>(core_.config().Integer("cluster-log-retention"));
  HistoryLimits of_logs = limits;
  of_logs.bytes =
      std::min(limits.bytes, std::max(retention / kPartOfRetention, logs.back().log_bytes + 1));
  return NextHistoryStep(logs, of_logs);
}

bool HistoryRetention::Trim(const aof::Manifest& manifest,
                            std::span<const uint64_t> checkpoint_bytes, DiskUsage& usage) {
  if (!manifest.hash_key) return false;
  const bool has_room = usage.free >= kSlowRemovalBytes && !core_.loading() &&
                        !WritesLackSpace(core_, directory_, scheduler_);
  if (!has_room && remover_.Wait()) return true;
  const MutexLock lock(mutex_);
  previous_facts_ = std::exchange(facts_, {});
  const std::vector<MeasuredPeriod> periods = core_.role() != nullptr
                                                  ? MeasureNodePeriods(manifest, checkpoint_bytes)
                                                  : MeasurePeriods(manifest, checkpoint_bytes);
  usage.history = 0;
  for (const MeasuredPeriod& period : periods) {
    usage.history += period.start_bytes + period.log_bytes;
    usage.retained -= std::min(usage.retained, period.log_bytes);
  }
  const HistoryLimits limits{.now_ms = core_.clock().NowMs(),
                             .keep_ms = KeepMs(),
                             .bytes = Allowance(usage, !periods.empty())};
  has_space_.store(limits.bytes > 0);
  // If the start fails, the operator may need the history, however old it is.
  const bool may_remove = !core_.loading() || usage.history > limits.bytes;
  const std::optional<HistoryStep> step = NextStep(periods, limits);
  if (step && may_remove && directory_.CheckOwnership()) {
    CarryOut(*step, manifest, has_room && BytesReleasedBy(*step, periods) >= kSlowRemovalBytes);
    return true;
  }
  if (core_.role() != nullptr) ProtectLogOfNode(manifest);
  oldest_end_ms_.store(periods.empty() ? 0 : periods.front().end_ms);
  earliest_ms_.store(periods.empty() ? StartOfListedFiles(manifest)
                                     : std::min(periods.front().begin_ms, periods.front().end_ms));
  return false;
}

void HistoryRetention::CarryOut(const HistoryStep& step, const aof::Manifest& manifest,
                                bool in_background) {
  if (core_.role() == nullptr) {
    HF_CHECK(step.period < manifest.retained.size());
    return Remove(step.kind, manifest.retained[step.period], in_background);
  }
  HF_CHECK(step.period + 1 < manifest.checkpoints.size());
  const int64_t last = manifest.checkpoints[step.period].sequence;
  const Superseded released = directory_.catalog()->ReleaseCheckpoints(
      step.kind == HistoryStep::Kind::kMerge ? last : 0, last);
  if (in_background) return remover_.Remove(directory_.LogDirectory(), released);
  RemoveSuperseded(core_.file_system(), directory_.LogDirectory(), released);
}

// Where space may be short, the files go first, because the manifest needs some. If it is not
// written now, it lists missing files until the next save, which its readers allow for.
void HistoryRetention::Remove(HistoryStep::Kind kind, const aof::HistoryPeriod& period,
                              bool in_background) {
  LogCatalog* catalog = directory_.catalog();
  HF_CHECK(catalog != nullptr && !period.logs.empty());
  const int64_t first_log = period.logs.front().sequence;
  const Superseded released = kind == HistoryStep::Kind::kMerge
                                  ? catalog->MergeHistory(first_log)
                                  : catalog->ReleaseHistory(first_log);
  if (!in_background) RemoveSuperseded(core_.file_system(), directory_.LogDirectory(), released);
  if (!core_.loading()) static_cast<void>(catalog->WriteHistory());
  if (in_background) remover_.Remove(directory_.LogDirectory(), released);
}

}  // namespace holdfast
