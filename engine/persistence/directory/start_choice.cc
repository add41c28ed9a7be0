#include "engine/persistence/directory/start_choice.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "aof/read/dump_record.h"
#include "aof/read/single_file.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/dump_watch.h"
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

struct LastWrite {
  std::chrono::nanoseconds time{0};  // It is 0 if the data set records no time.
  bool is_certain = true;            // Damage may hide later writes.
};

// The record of a sync and a stop change the log too, so only its commands count.
LastWrite FindLastWrite(Core& core, const aof::LogLocation& log) {
  constexpr std::chrono::milliseconds kLagOfClock{20};
  UnixMs last_ms = 0;
  aof::LogReadOptions options{.open_preamble = snapshot::RdbPreambles()};
  if (log.checkpoint) {
    const auto metadata = snapshot::ReadCheckpoint(
        core.file_system(), aof::JoinPath(log.directory, log.checkpoint->name),
        snapshot::TableChecks::kNone);
    if (!metadata) return {.is_certain = false};
    options.first_frame = metadata->cut_frame + 1;
    last_ms = metadata->cut_ms;
  }
  aof::LogReader reader(core.file_system(), log.sources, options);
  aof::LogBatch batch;
  Result<bool> has_batch = reader.Next(batch);
  for (; has_batch.value_or(false); has_batch = reader.Next(batch)) {
    for (const aof::LogGroup& group : batch.groups)
      last_ms = std::max<UnixMs>(last_ms, batch.TimeOf(group));
  }
  LastWrite last{.is_certain = has_batch.has_value() &&
                               reader.verdict().kind == aof::LogVerdict::Kind::kSound};
  if (last_ms != 0) last.time = std::chrono::milliseconds(last_ms) + kLagOfClock;
  return last;
}

enum class DumpArrival : uint8_t { kAfterLastWrite, kBeforeSave, kUnclear };

// No store has seen the file, and none has stopped cleanly without it. Its status has changed since
// the last write, but chown does that too, and a copy of the directory renews all times.
bool HasProvenArrival(const aof::LogLocation& log, const FileTimes& dump, const LastWrite& last,
                      bool was_watched, bool had_dump) {
  if (last.time.count() != 0 && TimesOfFile(log.directory).created > last.time) return false;
  const FileTimes note = TimesOfFile(DumpSightingPath(log));
  if (was_watched && note.changed == note.modified) return true;
  const auto written = std::max(last.time, TimesOfFile(log.manifest_path).modified);
  // A file that is copied over another one keeps the creation time of that.
  return dump.created > written || ((was_watched || had_dump) && dump.modified > written);
}

// A file that arrived while the server ran may be an export, as that of `redis-cli --rdb`.
DumpArrival FindArrival(Core& core, const Result<aof::LogLocation>& log,
                        const std::string& fingerprint, bool had_dump) {
  using Since = DumpSighting::Since;
  const config::Config& config = core.config();
  aof::LogLocation place;
  place.manifest_path = aof::JoinPath(config.Path("appenddirname"),
                                      aof::ManifestFileName(config.Text("appendfilename")));
  const DumpSighting note = ReadDumpSighting(core.file_system(), place).value_or(DumpSighting());
  const bool was_watched = note.name == config.Text("dbfilename");
  const bool was_seen = was_watched && note.fingerprint == fingerprint;
  const Since since = was_seen ? note.since : Since::kNothing;
  if (!log) return since == Since::kNothing ? DumpArrival::kAfterLastWrite : DumpArrival::kUnclear;
  if (was_watched && !was_seen && !note.data_set.empty() &&
      note.data_set == FingerprintDataSet(core.file_system(), *log))
    return DumpArrival::kAfterLastWrite;
  const FileTimes dump = TimesOfFile(config.Path("dbfilename"));
  const auto arrival = was_seen ? note.arrival : dump.changed;
  // The times are not known on a file system that the program implements.
  if (arrival.count() == 0) return DumpArrival::kAfterLastWrite;
  if (since == Since::kSave || TimesOfFile(log->manifest_path).modified > arrival)
    return DumpArrival::kBeforeSave;
  if (since == Since::kWrite) return DumpArrival::kUnclear;
  const LastWrite last = FindLastWrite(core, *log);
  const bool log_has_changed = std::ranges::any_of(log->sources, [&](const aof::LogSource& source) {
    return TimesOfFile(source.path).modified > arrival;
  });
  if (log_has_changed && (!last.is_certain || last.time > arrival)) return DumpArrival::kUnclear;
  return was_seen || HasProvenArrival(*log, dump, last, was_watched, had_dump)
             ? DumpArrival::kAfterLastWrite
             : DumpArrival::kUnclear;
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
    const DumpArrival arrival = FindArrival(core, log, fingerprint, !record->empty());
    if (arrival == DumpArrival::kAfterLastWrite) return true;
    // Redis would have overwritten it, unless its name has only now been set to select a backup.
    if (arrival == DumpArrival::kBeforeSave && !core.config().SavePoints().empty() &&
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
