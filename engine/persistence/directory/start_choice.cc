#include "engine/persistence/directory/start_choice.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "aof/read/dump_record.h"
#include "aof/read/single_file.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/initial_data.h"
#include "engine/persistence/directory/set_aside.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {
namespace {

std::unexpected<Error> RefuseToChoose(Core& core, std::string message) {
  return std::unexpected(core.failures().Note(
      Error{ErrorCode::kInvalidArgument, std::move(message)}, FailureCause::kRefusalWithAdvice));
}

Status VerifyDump(Core& core) {
  const auto dump = HF_TRY(
      FindInitialData(core.file_system(), core.config(), /*has_log=*/false, core.failures()));
  if (!dump) return MakeError(ErrorCode::kNotFound, "it has been removed");
  HF_CHECK(dump->sources.size() == 1);
  aof::LogReader reader(
      core.file_system(), dump->sources,
      {.open_preamble = snapshot::RdbPreambles(
           {.skips_unsupported_types = core.config().Bool("skip-unsupported-types")})});
  aof::LogBatch batch;
  while (HF_TRY(reader.Next(batch))) continue;
  if (reader.verdict().kind == aof::LogVerdict::Kind::kSound) return {};
  return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
}

std::chrono::nanoseconds SinceEpoch(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// This is the time of the dump's last status change, which `mv` and `cp -p` do not preserve.
std::optional<std::chrono::nanoseconds> ArrivalOf(const std::string& dump) {
  struct stat link = {};
  struct stat target = {};
  if (::lstat(dump.c_str(), &link) != 0 || ::stat(dump.c_str(), &target) != 0) return std::nullopt;
  return std::max(SinceEpoch(link.st_ctim), SinceEpoch(target.st_ctim));
}

// The result is false if a time is not known.
bool WasWrittenSinceArrival(const std::string& path, const std::string& dump) {
  struct stat written = {};
  const auto arrival = ArrivalOf(dump);
  return arrival && ::stat(path.c_str(), &written) == 0 && SinceEpoch(written.st_mtim) > *arrival;
}

// The record of a sync and a stop change the log too, so only its commands count. The result is
// true if the log cannot be read.
bool HasCommandSinceArrival(Core& core, const aof::LogLocation& log, const std::string& dump) {
  constexpr std::chrono::milliseconds kLagOfClock{20};
  const auto is_changed = [&](const aof::LogSource& source) {
    return WasWrittenSinceArrival(source.path, dump);
  };
  const auto arrival = ArrivalOf(dump);
  if (!arrival || std::ranges::none_of(log.sources, is_changed)) return false;
  aof::LogReadOptions options{.open_preamble = snapshot::RdbPreambles()};
  if (log.checkpoint) {
    const auto metadata = snapshot::ReadCheckpoint(
        core.file_system(), aof::JoinPath(log.directory, log.checkpoint->name),
        snapshot::TableChecks::kNone);
    if (!metadata) return true;
    options.first_frame = metadata->cut_frame + 1;
  }
  aof::LogReader reader(core.file_system(), log.sources, options);
  const auto is_later = [&](const aof::LogBatch& batch) {
    return std::ranges::any_of(batch.groups, [&](const aof::LogGroup& group) {
      return std::chrono::milliseconds(batch.TimeOf(group)) + kLagOfClock > *arrival;
    });
  };
  aof::LogBatch batch;
  Result<bool> has_batch = reader.Next(batch);
  while (has_batch.value_or(false) && !is_later(batch)) has_batch = reader.Next(batch);
  return has_batch.value_or(true) || reader.verdict().kind != aof::LogVerdict::Kind::kSound;
}

// Returns whether the file was put beside Holdfast's own data in order to replace it.
Result<bool> IsRequestToRestore(Core& core, const Result<aof::LogLocation>& log,
                                const std::string& fingerprint) {
  HF_CHECK(!fingerprint.empty());
  const std::string dump = core.config().Path("dbfilename");
  const std::string logs = core.config().Path("appenddirname");
  const std::string name = core.config().Text("appendfilename");
  const std::string record_path = aof::DumpRecordPath(logs, name);
  const auto record = aof::ReadDumpRecord(core.file_system(), record_path);
  if (record && !record->contains(fingerprint)) {
    if (!log) return true;
    // A file that arrived while the server ran may be an export, as that of `redis-cli --rdb`.
    const bool saved_since = WasWrittenSinceArrival(log->manifest_path, dump);
    if (!saved_since && !HasCommandSinceArrival(core, *log, dump)) return true;
    // Redis would have overwritten it, unless its name has only now been set to select a backup.
    if (saved_since && !core.config().SavePoints().empty() &&
        core.config().Text("dbfilename") == "dump.rdb")
      return false;
  }
  // Earlier versions kept no record of the file that they had imported.
  const bool is_leftover =
      record ? aof::IsKnownDump(*record, fingerprint) &&
                   !aof::WasDumpPutBack(core.file_system(), record_path, dump)
             : aof::WasModifiedBefore(dump, aof::JoinPath(logs, aof::ManifestFileName(name)));
  if (is_leftover) return false;
  return RefuseToChoose(
      core, fmt::format("Redis would load {}, but {} may hold newer data. To keep that data, move "
                        "the RDB file away. {}",
                        dump, logs, aof::DumpRestoreAdvice(logs)));
}

}  // namespace

Result<bool> ChooseDataSet(Core& core, const Result<aof::LogLocation>& log) {
  const config::Config& config = core.config();
  if (!config::PrefersDump(config) || !config.Text("import").empty() ||
      config.Text("dbfilename").empty())
    return false;
  // A damaged manifest is a usual reason for a restore.
  if (!log && log.error().code != ErrorCode::kCorruption) return false;
  if (log && (log->manifest.cluster || (!log->checkpoint && log->sources.empty()))) return false;
  const std::string dump = config.Path("dbfilename");
  const std::string fingerprint = HF_TRY(aof::FingerprintDump(core.file_system(), dump));
  const bool is_of_redis = log && !log->manifest.hash_key && !log->sources.empty();
  if (fingerprint.empty() && is_of_redis) {
    return RefuseToChoose(
        core, fmt::format("Redis would start empty, because there is no {} and 'appendonly yes' is "
                          "not set. Set it to load {}, or move that log away",
                          dump, log->has_manifest ? log->directory : log->sources.front().path));
  }
  if (fingerprint.empty()) return false;
  if (!is_of_redis && !HF_TRY(IsRequestToRestore(core, log, fingerprint))) return false;
  if (const Status sound = VerifyDump(core); !sound) {
    return RefuseToChoose(
        core, fmt::format("Redis would load {}, which cannot be read: {}. Replace it, or move it "
                          "away to start with the data in {}",
                          dump, sound.error().message, config.Path("appenddirname")));
  }
  HF_TRY_STATUS(SetAsideLog(core, fmt::format("Redis would load {} instead", dump)));
  return true;
}

// A save lists a new log file before it writes its checkpoint or base. A crash can therefore not
// leave more of those than the manifest has further log files.
Status CheckForOlderManifest(Core& core, const aof::LogLocation& log) {
  const auto unlisted = std::ranges::find(log.sources, false, &aof::LogSource::listed);
  const int64_t listed = (unlisted - log.sources.begin()) - (log.manifest.base ? 1 : 0);
  if (unlisted == log.sources.end() || listed < 1) return {};
  const std::string name = core.config().Text("appendfilename");
  const int64_t checkpoint = log.checkpoint ? log.checkpoint->sequence : 0;
  const int64_t base = log.manifest.base ? log.manifest.base->sequence : 0;
  for (int64_t step = listed; step < listed + (log.sources.end() - unlisted); ++step) {
    for (const std::string& newer :
         {aof::CheckpointName(name, checkpoint + step), aof::BaseFileName(name, base + step)}) {
      if (!core.file_system().Exists(aof::JoinPath(log.directory, newer)).value_or(false)) continue;
      const std::string finding = fmt::format(
          "{} is older than {} and {}, as if an archive had been unpacked over newer data. To "
          "restore an archive, move {} away first",
          log.manifest_path, newer, unlisted->path, log.directory);
      if (core.config().Bool("redis-compatible")) return RefuseToChoose(core, finding);
      core.Report(LogLevel::kWarning, finding + ". The newer log is replayed");
      return {};
    }
  }
  return {};
}

}  // namespace holdfast
