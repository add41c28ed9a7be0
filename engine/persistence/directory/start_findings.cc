#include "engine/persistence/directory/start_findings.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "aof/check/header_repair.h"
#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "aof/read/single_file.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/backup.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/checkpoint/table_twins.h"

namespace holdfast {
namespace {

// aof-check can salvage such a checkpoint.
bool IsSoundApartFromTables(FileSystem& files, const aof::LogLocation& location) {
  const auto metadata =
      snapshot::ReadCheckpoint(files, aof::JoinPath(location.directory, location.checkpoint->name),
                               snapshot::TableChecks::kNone);
  return metadata && metadata->id == location.checkpoint->id &&
         metadata->hash_key == location.manifest.hash_key;
}

}  // namespace

Status CheckForMovedFile(Core& core, const aof::LogLocation& location, bool empty) {
  const std::optional<std::string> path =
      aof::FindAbandonedSingleFile(core.file_system(), location,
                                   core.config().Text("appendfilename"))
          .value_or(std::nullopt);
  if (!path) return {};
  std::string finding = aof::DescribeAbandonedSingleFile(*path);
  if (empty) return MakeError(ErrorCode::kInvalidArgument, std::move(finding));
  core.Report(LogLevel::kWarning, finding);
  return {};
}

Result<bool> MayCutDamagedEnd(Core& core, const aof::LogReader& reader,
                              std::string_view consequence) {
  const auto limit = static_cast<uint64_t>(core.config().Integer("aof-load-corrupt-tail-max-size"));
  if (limit == 0) return false;
  const std::optional<uint64_t> bytes = HF_TRY(aof::SizeOfDamagedEnd(core.file_system(), reader));
  if (!bytes || *bytes > limit) {
    core.Report(LogLevel::kWarning,
                "aof-load-corrupt-tail-max-size does not apply, because " +
                    (bytes ? fmt::format("the damaged end of the log has {} bytes", *bytes)
                           : "the damage is not among the commands of the log's last file"));
    return false;
  }
  core.Report(LogLevel::kWarning,
              fmt::format("{}; aof-load-corrupt-tail-max-size gives up the last {} bytes{}",
                          reader.verdict().Text(), *bytes, consequence));
  return true;
}

void CheckForBackup(Core& core, const aof::LogLocation& location) {
  const std::string mark = aof::JoinPath(location.directory, snapshot::kBackupMark);
  if (!core.file_system().Exists(mark).value_or(false)) return;
  core.Report(LogLevel::kWarning,
              fmt::format("{} is a backup, and this start turns it into a data directory, which "
                          "BACKUP TO no longer updates. To read a backup without changing it, "
                          "start with --import and an empty dir",
                          core.config().Text("dir")));
  static_cast<void>(core.file_system().Unlink(mark));
}

Error RefusalOfDamage(Core& core, const aof::LogReader& reader, bool has_checkpoint) {
  const aof::LogVerdict& verdict = reader.verdict();
  HF_CHECK(verdict.kind == aof::LogVerdict::Kind::kDamage);
  Error refusal{ErrorCode::kCorruption, verdict.Text()};
  if (const Status cuttable = aof::CheckCuttable(reader); !cuttable) {
    refusal.message += "; " + cuttable.error().message;
  } else if (!has_checkpoint && verdict.source == 0 && reader.states().front().end == 0 &&
             !aof::HasRestorableHeader(core.file_system(), reader.sources().front())
                  .value_or(true)) {
    refusal.message +=
        "; the damage is at the start of the log, so no repair can keep any of it: " +
        std::string(aof::kUnrepairableLogAdvice);
  } else {
    return refusal;
  }
  return core.failures().Note(std::move(refusal), FailureCause::kDamageWithAdvice);
}

Status RestoreCheckpointFiles(Core& core, const aof::LogLocation& location) {
  if (!location.checkpoint) return {};
  const std::string path = aof::JoinPath(location.directory, location.checkpoint->name);
  const snapshot::Restoration plan = snapshot::PlanRestoration(core.file_system(), path);
  for (const snapshot::RestorableFile& file : plan.files) {
    const Status restored = snapshot::RestoreFiles(core.file_system(), path, {&file, 1});
    if (!file.damaged) continue;
    core.Report(LogLevel::kWarning,
                restored
                    ? fmt::format("The file {} of {} was damaged, and has been restored from "
                                  "its second copy. No data is lost",
                                  file.name, path)
                    : fmt::format("The file {} of {} is damaged, and could not be restored: {}",
                                  file.name, path, restored.error().message));
  }
  for (const auto& table : snapshot::FindRestorableTables(core.file_system(), path)) {
    if (const Status restored = snapshot::RestoreTable(core.file_system(), path, table);
        !restored) {
      return MakeError(restored.error().code,
                       fmt::format("the table {} of {} is damaged, and its sound copy {} could not "
                                   "take its place: {}; remove that cause, and start again",
                                   table.name, path, table.twin, restored.error().message));
    }
    core.Report(LogLevel::kWarning,
                fmt::format("The table {} of {} was missing or damaged, and has been restored from "
                            "{}. No data is lost",
                            table.name, path, table.twin));
  }
  return {};
}

Error RefusalOfCheckpoint(Core& core, Error error, const aof::LogLocation& location) {
  if (error.code != ErrorCode::kCorruption || !location.checkpoint) return error;
  const std::vector<aof::CheckpointEntry>& kept = location.manifest.checkpoints;
  const bool has_older = kept.size() > 1 && kept[kept.size() - 2].log_sequence;
  if (has_older || IsSoundApartFromTables(core.file_system(), location))
    return core.failures().Note(std::move(error), FailureCause::kDamagedCheckpoint);
  error.message +=
      "; no older checkpoint with a log is kept (snapshot-keep), so the checkpoint cannot be "
      "repaired: restore a copy";
  return core.failures().Note(std::move(error), FailureCause::kDamageWithAdvice);
}

Error RefusalOfReplay(Core& core, Error error, const aof::LogReader& reader, bool has_checkpoint) {
  if (core.failures().Of(error) != FailureCause::kUnknown) return error;
  // Damage in the log is a verdict of the reader, so an error about damage comes from a table.
  if (error.code == ErrorCode::kCorruption && has_checkpoint)
    return core.failures().Note(std::move(error), FailureCause::kDamagedCheckpoint);
  const bool in_rdb = std::ranges::any_of(reader.states(), [](const aof::LogSourceState& state) {
    return !state.preamble.empty() && state.end == 0;
  });
  return core.failures().Note(std::move(error),
                              in_rdb ? FailureCause::kRdbContents : FailureCause::kLogVersion);
}

DataSource SourceOf(const aof::LogLocation& location, const config::Config& config) {
  if (location.sources.empty()) return DataSource::kManifest;
  const std::string single = aof::JoinPath(config.Text("dir"), config.Text("appendfilename"));
  if (location.sources.front().path == single) return DataSource::kSingleFile;
  return location.has_manifest ? DataSource::kManifest : DataSource::kMovedSingleFile;
}

}  // namespace holdfast
