#include "engine/scratch/cluster_backup_check.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "aof/check/check_report.h"
#include "aof/check/data_sink.h"
#include "aof/check/key_export.h"
#include "aof/check/time_text.h"
#include "engine/scratch/cluster_backup.h"
#include "engine/scratch/rdb_file_export.h"
#include "engine/scratch/scratch_replay.h"
#include "engine/support/printable.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {
namespace {

// It keeps the reports on the parts, so that the verdict can be printed before them.
class PartReports final : public aof::CheckConsole {
 public:
  explicit PartReports(aof::CheckConsole& console) : console_(console) {}

  void Print(std::string_view line) override { lines_.emplace_back(line); }
  void PrintError(std::string_view line) override { console_.PrintError(line); }
  void BeginStep(std::string_view name) override { console_.BeginStep(name); }
  void Progress(uint64_t done, uint64_t all) override { console_.Progress(done, all); }
  bool Confirm(const std::string& /*question*/) override { return false; }
  const std::vector<std::string>& lines() const { return lines_; }

 private:
  aof::CheckConsole& console_;
  std::vector<std::string> lines_;
};

// Adds what it finds to the backup's problems, and returns the exit status.
int VerifyBackupParts(ClusterBackup& backup, const aof::CheckOptions& options, PartReports& reports,
                      const PartChecker& check_part) {
  if (const Status fit = CheckPartsFit(backup.parts, ~commands::ShardSet(), false); !fit)
    backup.problems.push_back(fit.error().message);
  int status = backup.problems.empty() ? aof::kCheckSound : aof::kCheckDamaged;
  const std::string databases = std::to_string(options.databases.value_or(0));
  for (const StoredBackup& part : backup.parts) {
    std::vector<std::string_view> args = {part.path};
    if (options.stats) args.emplace_back("--stats");
    if (options.databases) args.insert(args.end(), {"--databases", databases});
    if (options.json) {
      args.emplace_back("--json");
    } else {
      const std::string slots = commands::FormatSlotRanges(part.shards);
      reports.Print(fmt::format("\nthe part of the group {} has {}", part.group,
                                slots.empty() ? "no slots" : "the slots " + slots));
    }
    const int own = check_part(args, reports);
    if (own != aof::kCheckSound) backup.problems.push_back(part.path + " has failed its check");
    status = std::max(status, own);
  }
  return status;
}

Status ExportPartsAsCommands(FileSystem& files, std::span<const std::string> checkpoints,
                             const aof::CheckOptions& options, aof::CheckConsole& console) {
  const auto out = HF_TRY(aof::LogExporter::Create(files, options.export_path));
  const bool selects_keys = !options.patterns.empty();
  UnixMs backup_ms = INT64_MAX;
  for (const std::string& checkpoint : checkpoints) {
    const auto metadata =
        HF_TRY(snapshot::ReadCheckpoint(files, checkpoint, snapshot::TableChecks::kNone));
    backup_ms = std::min(backup_ms, metadata.cut_ms);
  }
  const aof::KeySelection selection = options.selection(backup_ms);
  aof::KeyExport keys(*out, {backup_ms, aof::PresentUnixMs(), options.keep_expired});
  ScratchReplay reader(files, /*in_place=*/false);
  if (!selects_keys)
    HF_TRY_STATUS(keys.AddLibraries(HF_TRY(reader.ReadLibraries(checkpoints.front()))));
  for (size_t i = 0; i < checkpoints.size(); ++i) {
    console.BeginStep(fmt::format("Exporting part {} of {}", i + 1, checkpoints.size()));
    HF_TRY_STATUS(reader.ReadOwnKeys(checkpoints[i], selection, keys, console.ProgressCallback()));
  }
  const std::string expired = aof::ExpiredSinceText(keys.counts(), options.keep_expired);
  if (selects_keys && keys.counts().keys == 0) {
    return MakeError(ErrorCode::kNotFound,
                     "nothing was exported: " + (expired.empty() ? "no key matches" : expired));
  }
  if (!expired.empty()) aof::PrintRemark(console, options, expired);
  return out->Finish();
}

// The root's part comes first, because the export has its functions.
Status ExportBackupParts(FileSystem& files, const ClusterBackup& backup,
                         const aof::CheckOptions& options, aof::CheckConsole& console) {
  std::vector<std::string> checkpoints;
  for (const StoredBackup& part : backup.parts)
    checkpoints.insert(part.is_root ? checkpoints.begin() : checkpoints.end(), part.checkpoint);
  if (!options.export_rdb) return ExportPartsAsCommands(files, checkpoints, options, console);
  RdbFileExport rdb(files);
  HF_TRY_STATUS(rdb.Begin(options.export_path, options.valkey_format));
  console.BeginStep("Writing the RDB file");
  HF_TRY_STATUS(rdb.WriteCheckpoints(checkpoints, console.ProgressCallback()));
  if (HF_TRY(rdb.Finish())) {
    console.PrintError(
        fmt::format("hash fields have expiration times, so the file needs {} or later (see "
                    "--rdb-format)",
                    options.valkey_format ? "Valkey 9" : "Redis 7.4"));
  }
  return {};
}

// Verifies only what the selected keys need. Returns false if the backup may be damaged, which only
// the full check of its parts can explain.
Result<bool> TryExportOfSelection(FileSystem& files, const ClusterBackup& backup,
                                  const aof::CheckOptions& options, PartReports& reports) {
  if (!options.verifies_selection() || options.databases || !backup.problems.empty() ||
      !CheckPartsFit(backup.parts, ~commands::ShardSet(), false))
    return false;
  const Status exported = ExportBackupParts(files, backup, options, reports);
  if (!exported && exported.error().code == ErrorCode::kCorruption) return false;
  HF_TRY_STATUS(exported);
  for (const StoredBackup& part : backup.parts) {
    reports.Print(options.json ? fmt::format(R"({{"path":{},"partly_verified":true}})",
                                             aof::JsonString(part.path))
                               : Printable(part.path) + ": partly verified");
  }
  return true;
}

std::string BackupReportJson(const ClusterBackup& backup, const std::string& path, int status,
                             const PartReports& reports) {
  std::string json = fmt::format(R"({{"path":{},"verdict":"{}","exit_code":{})",
                                 aof::JsonString(path), status == 0 ? "sound" : "damaged", status);
  if (!backup.problems.empty()) json += R"(,"reason":)" + aof::JsonString(backup.problems.front());
  if (backup.manifest) {
    json += fmt::format(R"(,"backup_id":"{:016x}","time_ms":{})", backup.manifest->id,
                        backup.manifest->time_ms);
  }
  return json + fmt::format(R"(,"parts":[{}]}})", fmt::join(reports.lines(), ","));
}

Result<int> VerifyAndExportBackup(FileSystem& files, ClusterBackup backup,
                                  const aof::CheckOptions& options, aof::CheckConsole& console,
                                  const PartChecker& check_part) {
  if (options.fix || options.truncate_to_timestamp || options.history || options.export_directory ||
      options.skip_damaged) {
    return MakeError(ErrorCode::kInvalidArgument,
                     options.path +
                         " is the backup of a cluster, which can only be verified or "
                         "exported as a whole; name one of its parts instead");
  }
  PartReports reports(console);
  const bool is_exported = HF_TRY(TryExportOfSelection(files, backup, options, reports));
  const int status =
      is_exported ? aof::kCheckSound : VerifyBackupParts(backup, options, reports, check_part);
  const bool is_sound = status == aof::kCheckSound;
  if (is_sound && options.exports() && !is_exported)
    HF_TRY_STATUS(ExportBackupParts(files, backup, options, console));
  if (options.json) {
    console.Print(BackupReportJson(backup, options.path, status, reports));
    return status;
  }
  console.Print(is_sound ? "sound: the parts have each slot exactly once; 'holdfast-server cluster "
                           "import' restores them"
                         : "damaged: use another backup, or restore the intact parts with "
                           "'holdfast-server cluster import --slots'");
  for (const std::string& problem : backup.problems) console.Print(Printable(problem));
  console.Print(backup.manifest
                    ? fmt::format("this is the backup {:016x} of {}", backup.manifest->id,
                                  aof::ExactTimeText(backup.manifest->time_ms))
                    : "the folder has no manifest, so compare the times of its parts");
  for (const std::string& line : reports.lines()) console.Print(line);
  if (options.exports())
    console.Print(is_sound ? "exported to " + Printable(options.export_path)
                           : "nothing was exported");
  return status;
}

}  // namespace

std::optional<int> CheckClusterBackup(FileSystem& files, const aof::CheckOptions& options,
                                      aof::CheckConsole& console, const PartChecker& check_part) {
  Result<std::optional<ClusterBackup>> backup = ReadClusterBackup(files, options.path);
  if (backup && !*backup) return std::nullopt;
  const Result<int> status =
      backup ? VerifyAndExportBackup(files, std::move(**backup), options, console, check_part)
             : std::unexpected(backup.error());
  if (status) return *status;
  const Error& error = status.error();
  const int failure = error.code == ErrorCode::kCorruption ? aof::kCheckDamaged : aof::kCheckFailed;
  if (options.json)
    console.Print(aof::CheckReport::JsonError(options.path, error.message, failure));
  console.PrintError("aof-check: " + Printable(error.message));
  return failure;
}

}  // namespace holdfast
