#include "aof/check/layout_repair.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "aof/check/check_report.h"
#include "aof/check/header_repair.h"
#include "aof/check/log_target.h"
#include "aof/check/manifest_rebuild.h"
#include "aof/format/manifest.h"
#include "aof/read/salvage_files.h"
#include "aof/read/unknown_format.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

// A manifest of a later version would not have the checksum of the same text in this version.
Result<bool> HasDamagedVersion(FileSystem& fs, const std::string& path) {
  constexpr std::string_view kStart = "#HF:v=";
  static_assert(kManifestVersion < 10);
  const auto file = HF_TRY(fs.Open(path, {}));
  std::string text(HF_TRY(file->Size()), '\0');  // ReadManifest has accepted this size
  text.resize(HF_TRY(file->ReadAt(0, text)));
  if (!text.starts_with(kStart) || text.size() == kStart.size()) return false;
  text[kStart.size()] = static_cast<char>('0' + kManifestVersion);
  return ParseManifest(text, path).has_value();
}

// Returns an empty text if the manifest can be read.
Result<std::string> DamageOfManifest(FileSystem& fs, const std::string& path) {
  const Result<Manifest> manifest = ReadManifest(fs, path);
  if (manifest) return std::string();
  const Error& error = manifest.error();
  if (error.code == ErrorCode::kNotFound) return path + " is missing";
  if (error.code == ErrorCode::kCorruption) {
    HF_TRY_STATUS(RefuseWrappedFile(path, HF_TRY(ReadStartOfFile(fs, path, kFormatHeadBytes))));
    return error.message;
  }
  if (error.code == ErrorCode::kUnsupported && HF_TRY(HasDamagedVersion(fs, path)))
    return fmt::format("manifest {}: its version number is damaged", path);
  return std::unexpected(error);
}

}  // namespace

Status LayoutRepair::Run() {
  // The path may name one checkpoint.
  if (options_.fix && HF_TRY(fs_.IsDirectory(options_.path)))
    HF_TRY_STATUS(RepairCheckpoint(options_.path));
  const std::optional<std::string> path = HF_TRY(FindManifest(fs_, options_.path));
  if (!path || AppendFilenameIn(*path).empty()) return {};
  std::vector<std::unique_ptr<FileLock>> locks;
  if (options_.fix) {
    locks = HF_TRY(LockAround(fs_, DirectoryOf(*path)));
    HF_TRY_STATUS(RepairCheckpointsBeside(*path));
  }
  const std::string damage = HF_TRY(DamageOfManifest(fs_, *path));
  if (!damage.empty()) return RepairManifest(*path, damage);
  return options_.fix ? RepairHeaders() : Status();
}

Status LayoutRepair::RepairManifest(const std::string& path, const std::string& damage) {
  HF_CHECK(!damage.empty());
  const auto fail = [&damage](ErrorCode code, std::string_view more) {
    return MakeError(code, fmt::format("{}; {}", damage, more));
  };
  // A rebuilt manifest would describe a standalone store that lacks the writes in the node's log.
  const std::string raft = JoinPath(DirectoryOf(path), "raft");
  if (HF_TRY(fs_.Exists(JoinPath(raft, "raft.node")))) {
    return fail(ErrorCode::kCorruption,
                fmt::format("{} shows that this is a node of a cluster, whose manifest cannot be "
                            "rebuilt: run 'cluster replace' on an empty directory, or restore a "
                            "backup that BACKUP TO has made",
                            raft));
  }
  const auto rebuilt =
      RebuildManifest(fs_, DirectoryOf(path), AppendFilenameIn(path), checkpoints_);
  if (!rebuilt) return fail(rebuilt.error().code, rebuilt.error().message);
  if (!options_.fix) return fail(ErrorCode::kCorruption, "--fix rebuilds it from the other files");
  const Manifest& manifest = rebuilt->manifest;
  Say(damage);
  if (manifest.base) Say("found: " + manifest.base->name);
  for (const CheckpointEntry& entry : manifest.checkpoints) Say("found: " + entry.name);
  for (const LogFileEntry& entry : manifest.incremental) Say("found: " + entry.name);
  for (const std::string& note : rebuilt->notes) console_.PrintError("warning: " + Printable(note));
  const bool has_files = manifest != Manifest{};
  if (!Agrees(has_files ? "Write a new manifest that lists these files?"
                        : "The log has no files. Remove the manifest, and keep a copy of it?"))
    return fail(ErrorCode::kCorruption, "nothing was changed");
  for (std::string& kept : HF_TRY(InstallManifest(fs_, path, *rebuilt))) NoteKept(std::move(kept));
  changed_ = true;
  if (has_files) {
    Say("fixed: the manifest was rebuilt");
    return {};
  }
  Say("fixed: the manifest was removed, because the log has no files");
  const Result<LogTarget> other = FindLog(fs_, options_.path);
  left_no_log_ = !other && other.error().code == ErrorCode::kNotFound;
  return {};
}

Status LayoutRepair::RepairHeaders() {
  HF_CHECK(options_.fix);
  const LogTarget target = HF_TRY(FindLog(fs_, options_.path));
  for (const LogSource& source : target.location.sources) {
    if (!HF_TRY(HasRestorableHeader(fs_, source))) continue;
    if (!Agrees(fmt::format("Restore the damaged header line of {}? No data will be lost.",
                            Printable(source.path))))
      continue;
    NoteKept(HF_TRY(RestoreHeader(fs_, source)));
    changed_ = true;
    Say(fmt::format("fixed: the header line of {} was restored", source.path));
  }
  return {};
}

// This does not use the manifest, because rebuilding that needs the metadata of the checkpoints.
Status LayoutRepair::RepairCheckpointsBeside(const std::string& manifest_path) {
  if (repair_ == nullptr) return {};
  const std::string directory = DirectoryOf(manifest_path);
  const std::string prefix = AppendFilenameIn(manifest_path) + ".";
  for (const std::string& name : HF_TRY(fs_.List(directory))) {
    const std::string path = JoinPath(directory, name);
    if (name == kSalvageDirectory) HF_TRY_STATUS(RemoveTree(fs_, path));
    if (name.starts_with(prefix) && name.ends_with(".checkpoint"))
      HF_TRY_STATUS(RepairCheckpoint(path));
  }
  return {};
}

Status LayoutRepair::RepairCheckpoint(const std::string& path) {
  HF_CHECK(options_.fix);
  if (repair_ == nullptr) return {};
  const std::vector<std::string> damaged = repair_->RepairableFiles(path);
  if (damaged.empty()) return {};
  // A checkpoint that the path names by itself may belong to a running server.
  std::vector<std::unique_ptr<FileLock>> locks;
  if (path == options_.path) locks = HF_TRY(LockAround(fs_, JoinPath(path, "..")));
  const std::string what = fmt::format("{} in {}", fmt::join(damaged, ", "), path);
  if (!Agrees(fmt::format("Repair {}? No data will be lost.", Printable(what)))) return {};
  HF_TRY_STATUS(repair_->RepairFiles(path));
  changed_ = true;
  Say("fixed: " + what);
  return {};
}

bool LayoutRepair::Agrees(const std::string& question) {
  return options_.yes || console_.Confirm(question);
}

void LayoutRepair::Say(const std::string& line) {
  if (!options_.json) console_.Print(Printable(line));
}

void LayoutRepair::NoteKept(std::string path) {
  if (path.empty()) return;
  Say("kept: " + path);
  side_files_.push_back(std::move(path));
}

}  // namespace holdfast::aof
