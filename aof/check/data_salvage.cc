#include "aof/check/data_salvage.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/read/salvage_files.h"
#include "engine/support/file_name.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr size_t kMostPrintedLostKeys = 50;
constexpr size_t kMostPrintedLostKeyBytes = 300;
constexpr uint64_t kSalvageMarginBytes = uint64_t{8} << 20;
constexpr uint64_t kLeastSalvageBytes = uint64_t{1} << 20;

// A file that cannot be opened counts as empty, because the size is only for an estimate.
uint64_t BytesOfSalvageInput(FileSystem& fs, const std::string& path) {
  const auto file = fs.Open(path, {});
  return file ? (*file)->Size().value_or(0) : 0;
}

// A log directory may have been copied out of its data directory, and then stands for that too.
Result<std::string> DataDirectoryAround(FileSystem& fs, const std::string& log_directory) {
  std::string parent = log_directory == "." ? ".." : DirectoryOf(log_directory);
  if (FileNameOf(log_directory) == "appendonlydir" ||
      HF_TRY(fs.Exists(JoinPath(parent, "holdfast.lock"))))
    return parent;
  return log_directory;
}

Status RequireNamedManifest(const LogLocation& location) {
  if (!AppendFilenameIn(location.manifest_path).empty()) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   "a salvage needs a manifest whose name ends with .manifest");
}

// No log leads from an older checkpoint to the salvaged one, because that lacks the lost keys.
Result<Manifest> ManifestWithoutLog(const LogLocation& location, CheckpointCheck& checkpoints) {
  Manifest manifest = location.manifest;
  manifest.checkpoints.clear();
  for (CheckpointEntry entry : location.manifest.checkpoints) {
    if (entry != *location.checkpoint && !HF_TRY(checkpoints.IsSound(location, entry))) continue;
    entry.log_sequence.reset();
    manifest.checkpoints.push_back(std::move(entry));
  }
  // If the process ends before these files are gone, the next start removes them.
  for (LogFileEntry& file : FilesOfPeriods(std::exchange(manifest.retained, {}))) {
    if (file.type != LogFileType::kCheckpoint) manifest.incremental.push_back(std::move(file));
  }
  for (LogFileEntry& file : std::exchange(manifest.incremental, {})) {
    file.type = LogFileType::kHistory;
    manifest.history.push_back(std::move(file));
  }
  return manifest;
}

std::string SalvageQuestion(const SalvagedData& data) {
  return fmt::format(
      "{} Earlier times cannot be restored afterwards, and replication needs a full "
      "synchronization. Continue?",
      data.lost.empty() ? "No key is lost, and a new checkpoint will replace the damaged one."
                        : "The listed keys will be given up, and all others will be kept.");
}

}  // namespace

std::unexpected<Error> RefuseDamagedExport(std::string_view damage, bool can_fix) {
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("{}; nothing was exported: {}add --skip-damaged to export all keys "
                               "that can be read and to list the others",
                               damage, can_fix ? "repair the data with --fix first, or " : ""));
}

DataSalvage::DataSalvage(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                         const CheckTools& tools, CheckReport::Outcome& outcome)
    : fs_(fs), options_(options), console_(console), tools_(tools), outcome_(outcome) {
  HF_CHECK(tools.store.checkpoint_repair != nullptr);
}

DataSalvage::~DataSalvage() {
  if (!scratch_.empty()) static_cast<void>(RemoveTree(fs_, scratch_));
}

// A damaged table is written once more, and so is the result of the log, which first passes through
// the spill log.
Result<uint64_t> DataSalvage::EstimateSpace(const SalvageRequest& request) {
  uint64_t largest = 0;
  uint64_t all_files = 0;
  for (const std::string& name : HF_TRY(fs_.List(request.checkpoint))) {
    const uint64_t bytes = BytesOfSalvageInput(fs_, JoinPath(request.checkpoint, name));
    largest = std::max(largest, bytes);
    all_files += bytes;
  }
  uint64_t log = 0;
  for (const LogSource& source : request.location.sources)
    log += BytesOfSalvageInput(fs_, source.path);
  // An export may lie on another file system, to which the tables must be copied.
  return kSalvageMarginBytes + 2 * largest + 2 * log + (options_.exports() ? all_files : 0);
}

Result<SalvagedData> DataSalvage::Run(SalvageRequest& request, std::string scratch) {
  HF_CHECK(scratch_.empty() && !request.checkpoint.empty());
  request.scratch = scratch_ = std::move(scratch);
  HF_TRY_STATUS(RemoveTree(fs_, scratch_));
  const std::string disk = DirectoryOf(scratch_);
  const uint64_t free_bytes = HF_TRY(fs_.FreeBytes(disk));
  const auto salvage = [&]() -> Result<SalvagedData> {
    // The estimate is generous, so the salvage is tried with less.
    if (free_bytes < kLeastSalvageBytes) return MakeError(ErrorCode::kNoSpace, "the disk is full");
    HF_TRY_STATUS(fs_.CreateDirectory(scratch_));
    console_.BeginStep("Salvaging the data");
    return tools_.store.checkpoint_repair->Salvage(request);
  };
  Result<SalvagedData> data = salvage();
  if (data) return data;
  const uint64_t needed = HF_TRY(EstimateSpace(request));
  Error error = std::move(data).error();
  if (error.code == ErrorCode::kNoSpace || free_bytes < needed) {
    error.message += fmt::format(
        "; the salvage needs about {} MiB of free space in {}, which has {} MiB: free some space "
        "there, or copy the data to a larger disk, and repeat the command",
        (std::max(needed, 2 * free_bytes) >> 20) + 1, disk, free_bytes >> 20);
  }
  error.message += "; the data was not changed";
  return std::unexpected(std::move(error));
}

void DataSalvage::ListLostKeys(const SalvagedData& data) {
  outcome_.lost = CheckReport::LostKeys{};
  outcome_.lost->count = data.lost.size();
  const size_t shown = std::min(data.lost.size(), kMostPrintedLostKeys);
  for (const std::string& line : std::span(data.lost).first(shown)) {
    outcome_.lost->first.push_back(line);
    const bool is_long = line.size() > kMostPrintedLostKeyBytes;
    PrintRemark(console_, options_,
                fmt::format("lost: {}{}", line.substr(0, kMostPrintedLostKeyBytes),
                            is_long ? " (shortened)" : ""));
  }
  if (shown < data.lost.size())
    PrintRemark(console_, options_, fmt::format("lost: {} more", data.lost.size() - shown));
}

Status DataSalvage::WriteLostKeys(const SalvagedData& data, const std::string& path) {
  HF_CHECK(!data.lost.empty());
  std::string text;
  for (const std::string& line : data.lost) (text += line) += '\n';
  const auto file = HF_TRY(fs_.Open(path, {.write = true, .create = true}));
  HF_TRY_STATUS(file->Truncate(0));
  const std::string_view part = text;
  HF_TRY_STATUS(file->WriteAt(0, {&part, 1}));
  HF_TRY_STATUS(file->Sync());
  outcome_.lost->file = path;
  return fs_.SyncDirectory(DirectoryOf(path));
}

void DataSalvage::NoteKept(std::string path) {
  if (!options_.json) console_.Print("kept: " + Printable(path));
  outcome_.side_files.push_back(std::move(path));
}

// The directory is named after the damaged checkpoint, so a repeated salvage uses the same one.
Result<std::string> DataSalvage::SetDamagedFilesAside(const LogLocation& location,
                                                      const SalvagedData& data) {
  const std::string data_directory = HF_TRY(DataDirectoryAround(fs_, location.directory));
  const std::string damaged = JoinPath(data_directory, kDamagedDirectory);
  std::string aside = JoinPath(damaged, fmt::format("salvage-{:016x}", location.checkpoint->id));
  HF_TRY_STATUS(fs_.CreateDirectory(damaged));
  HF_TRY_STATUS(fs_.CreateDirectory(aside));
  for (const std::string& path : data.damaged_files) {
    std::string kept = JoinPath(aside, FileNameOf(path));
    HF_TRY_STATUS(fs_.Rename(path, kept));
    NoteKept(std::move(kept));
  }
  if (!data.lost.empty()) HF_TRY_STATUS(WriteLostKeys(data, JoinPath(aside, "lost-keys.txt")));
  for (const std::string& directory : {aside, damaged, data_directory})
    HF_TRY_STATUS(fs_.SyncDirectory(directory));
  return aside;
}

// The last checkpoint of `manifest` is the damaged one, which the new one replaces.
Result<Manifest> DataSalvage::Install(const LogLocation& location, const SalvagedData& data,
                                      Manifest manifest) {
  HF_CHECK(!manifest.base && !manifest.cluster && !manifest.checkpoints.empty());
  CheckpointEntry& newest = manifest.checkpoints.back();
  HF_CHECK(newest.id == location.checkpoint->id &&
           *location.checkpoint == location.manifest.checkpoints.back());
  const std::string name =
      CheckpointName(AppendFilenameIn(location.manifest_path), ++newest.sequence);
  newest.name = name;
  newest.id = data.id;
  const std::string path = JoinPath(location.directory, name);
  HF_TRY_STATUS(RemoveCheckpointDirectory(fs_, path));
  HF_TRY_STATUS(fs_.Rename(data.checkpoint, path));
  HF_TRY_STATUS(fs_.SyncDirectory(location.directory));
  HF_TRY_STATUS(WriteManifest(fs_, location.manifest_path, manifest));
  return manifest;
}

// The log since the damaged checkpoint is moved to `keep_log_in` unless that is empty.
Status DataSalvage::RemoveReplacedFiles(const LogLocation& location, const Manifest& installed,
                                        const std::string& keep_log_in) {
  for (const LogSource& source : location.sources) {
    HF_CHECK(source.listed);
    if (keep_log_in.empty()) break;
    std::string kept = JoinPath(keep_log_in, FileNameOf(source.path));
    HF_TRY_STATUS(fs_.Rename(source.path, kept));
    NoteKept(std::move(kept));
  }
  const std::string append_filename = AppendFilenameIn(location.manifest_path);
  HF_TRY(RemoveSupersededFiles(fs_, location.directory, append_filename, installed));
  return fs_.SyncDirectory(location.directory);
}

Result<bool> DataSalvage::Repair(SalvageRequest request, CheckpointCheck& checkpoints) {
  const LogLocation& location = request.location;
  HF_CHECK(options_.fix && location.has_manifest && location.checkpoint);
  HF_TRY_STATUS(RequireNamedManifest(location));
  const SalvagedData data = HF_TRY(Run(request, JoinPath(location.directory, kSalvageDirectory)));
  ListLostKeys(data);
  if (!options_.yes && !console_.Confirm(SalvageQuestion(data))) return false;
  const std::string aside = HF_TRY(SetDamagedFilesAside(location, data));
  Manifest without_log = HF_TRY(ManifestWithoutLog(location, checkpoints));
  const Manifest installed = HF_TRY(Install(location, data, std::move(without_log)));
  outcome_.fixed = true;
  checkpoints.KeepListed(installed);
  // The log has the changes of the lost keys, which their owner may want to look up.
  HF_TRY_STATUS(RemoveReplacedFiles(location, installed, data.lost.empty() ? "" : aside));
  if (options_.json) return true;
  console_.Print(data.lost.empty()
                     ? "fixed: no key is lost"
                     : fmt::format("fixed: the {} lost keys or ranges are listed in {}",
                                   data.lost.size(), Printable(outcome_.lost->file)));
  return true;
}

Result<bool> DataSalvage::RepairTables(SalvageRequest request, CheckpointCheck& checkpoints) {
  const LogLocation& location = request.location;
  HF_CHECK(options_.fix && location.has_manifest && location.checkpoint);
  HF_TRY_STATUS(RequireNamedManifest(location));
  if (!options_.yes &&
      !console_.Confirm("Repair the tables, and mark the keys that they have lost as damaged?"))
    return false;
  request.keeps_log = true;
  const SalvagedData data = HF_TRY(Run(request, JoinPath(location.directory, kSalvageDirectory)));
  HF_CHECK(data.lost.empty());
  HF_TRY(SetDamagedFilesAside(location, data));
  checkpoints.KeepListed(HF_TRY(Install(location, data, location.manifest)));
  outcome_.fixed = true;
  HF_TRY_STATUS(RemoveCheckpointDirectory(fs_, request.checkpoint));
  return true;
}

Status DataSalvage::Export(SalvageRequest request, DataSink& sink) {
  HF_CHECK(options_.exports() && options_.skip_damaged);
  const SalvagedData data = HF_TRY(Run(request, options_.export_path + ".scratch-salvage"));
  ListLostKeys(data);
  HF_TRY_STATUS(sink.Begin());
  const auto source = HF_TRY(tools_.checkpoints(fs_, data.checkpoint));
  console_.BeginStep("Reading the salvaged data");
  HF_TRY_STATUS(source->Read(sink, console_.ProgressCallback()));
  HF_TRY(sink.EndOfCheckpoint(data.checkpoint));
  HF_TRY_STATUS(sink.EndOfSource());
  // The list comes first, so that no partial export exists without it.
  if (!data.lost.empty()) {
    HF_TRY_STATUS(WriteLostKeys(data, options_.export_path + ".lost-keys"));
    PrintRemark(console_, options_,
                fmt::format("the export lacks {} keys or ranges, which are listed in {}",
                            data.lost.size(), Printable(outcome_.lost->file)));
  }
  return sink.Finish(/*damaged=*/false);
}

}  // namespace holdfast::aof
