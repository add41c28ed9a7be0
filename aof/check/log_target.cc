#include "aof/check/log_target.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/read/single_file.h"
#include "aof/read/unknown_format.h"
#include "aof/volume_quirks.h"
#include "engine/support/file_name.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kManifestEnd = ".manifest";
constexpr std::string_view kLockName = "holdfast.lock";
constexpr char kUsualDirectory[] = "appendonlydir";
constexpr char kUsualFile[] = "appendonly.aof";

Result<std::string> Head(FileSystem& fs, const std::string& path) {
  const auto file = HF_TRY(fs.Open(path, {}));
  std::string head(std::max(2 * kMaxAnnotationBytes, kFormatHeadBytes), '\0');
  head.resize(HF_TRY(file->ReadAt(0, head)));
  return head;
}

// A start makes the single file a base, which needs an end line if it has frames.
Status ReadSingleFileAsStartDoes(FileSystem& fs, LogSource& source) {
  source.base = ParseFileHeader(HF_TRY(Head(fs, source.path))).has_value();
  return {};
}

Result<LogTarget> OfManifest(FileSystem& fs, const std::string& path) {
  if (!HF_TRY(fs.Exists(path))) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("{} is missing, but its log files exist", path));
  }
  LogTarget target;
  const std::string append_filename = AppendFilenameIn(path);
  target.location.directory = DirectoryOf(path);
  target.location.manifest_path = path;
  target.location.has_manifest = true;
  target.location.manifest = HF_TRY(ReadManifest(fs, path));
  if (!target.location.manifest.checkpoints.empty())
    target.location.checkpoint = target.location.manifest.checkpoints.back();
  target.location.sources =
      HF_TRY(SourcesOf(fs, target.location.manifest, target.location.directory, append_filename));
  const std::string& directory = target.location.directory;
  HF_TRY_STATUS(ConsiderSingleFile(fs, directory == "." ? ".." : DirectoryOf(directory),
                                   append_filename, target.location));
  if (!target.location.has_manifest)
    HF_TRY_STATUS(ReadSingleFileAsStartDoes(fs, target.location.sources.front()));
  return target;
}

// One file by itself: what came before it is not known, so its own first number is taken.
Result<LogTarget> OfFile(FileSystem& fs, const std::string& path) {
  LogTarget target;
  target.location.directory = DirectoryOf(path);
  const bool base = FileNameOf(path).find(".base.") != std::string::npos;
  target.location.sources.push_back({path, base, true, std::nullopt});
  if (base) return target;
  const std::string head = HF_TRY(Head(fs, path));
  const auto file = ParseFileHeader(head);
  if (!file) return target;
  const auto frame =
      ParseFrameHeader(std::string_view(head).substr(file->line_bytes), file->header.file_id);
  if (frame && frame->header.number > 0) target.first_frame = frame->header.number;
  return target;
}

bool LooksLikeManifest(const std::string& path, std::string_view head) {
  return path.ends_with(kManifestEnd) || head.starts_with("file ") ||
         head.starts_with("#HF:v=1,key=") || head.starts_with("#HF:v=2,cluster=");
}

Result<std::vector<std::string>> ManifestsIn(FileSystem& fs, const std::string& directory) {
  std::vector<std::string> found;
  for (const std::string& name : HF_TRY(fs.List(directory))) {
    if (name.ends_with(kManifestEnd) && !name.starts_with("temp-")) {
      found.push_back(JoinPath(directory, name));
    }
  }
  return found;
}

// Returns "a.aof" for "a.aof.3.incr.aof" and its like, and an empty name for any other file.
std::string_view LogNameOf(std::string_view name) {
  if (name.starts_with("temp-")) return {};
  for (const std::string_view ending : {".base.aof", ".base.rdb", ".incr.aof", ".checkpoint"}) {
    if (!name.ends_with(ending)) continue;
    name.remove_suffix(ending.size());
    const size_t dot = name.rfind('.');
    if (dot == std::string_view::npos || ParseInteger(name.substr(dot + 1)).value_or(0) <= 0) break;
    return name.substr(0, dot);
  }
  return {};
}

// The manifests that the log files of a directory belong to, whether they exist or not.
Result<std::vector<std::string>> ImpliedManifests(FileSystem& fs, const std::string& directory) {
  std::vector<std::string> found;
  if (directory.ends_with(".unfinished") || !HF_TRY(fs.IsDirectory(directory))) return found;
  for (const std::string& name : HF_TRY(fs.List(directory))) {
    const std::string_view log = LogNameOf(name);
    if (!log.empty()) found.push_back(JoinPath(directory, ManifestFileName(log)));
  }
  return found;
}

// What `find` gives for the directory, or else for the directories in it.
template <typename Find>
Result<std::vector<std::string>> FindHereOrBelow(FileSystem& fs, const std::string& directory,
                                                 Find find) {
  std::vector<std::string> found = HF_TRY(find(fs, directory));
  if (!found.empty()) return found;
  for (const std::string& name : HF_TRY(fs.List(directory))) {
    const std::string path = JoinPath(directory, name);
    // Such a folder may be unreadable. It may also be the `appenddirname`, so it is searched.
    if (IsForeignFolder(name) && !fs.List(path)) continue;
    if (!HF_TRY(fs.IsDirectory(path))) continue;
    for (std::string& manifest : HF_TRY(find(fs, path))) found.push_back(std::move(manifest));
  }
  return found;
}

// A data directory holds the manifest one level down, in appenddirname.
Result<std::optional<std::string>> ManifestOfDirectory(FileSystem& fs,
                                                       const std::string& directory) {
  std::vector<std::string> found = HF_TRY(FindHereOrBelow(fs, directory, ManifestsIn));
  if (found.empty()) {
    found = HF_TRY(FindHereOrBelow(fs, directory, ImpliedManifests));
  } else {
    // A copy of the log directory must not be checked in the place of the one that a server opens.
    for (std::string& path : HF_TRY(ImpliedManifests(fs, JoinPath(directory, kUsualDirectory)))) {
      if (AppendFilenameIn(path) == kUsualFile) found.push_back(std::move(path));
    }
  }
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  if (found.size() > 1) {
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("{} contains more than one manifest: give the path of either {} or {}",
                    directory, found[0], found[1]));
  }
  if (found.empty()) return std::nullopt;
  return std::move(found.front());
}

// A start reads the dump of a directory that has no other data set, and refuses any other format.
Result<std::optional<LogTarget>> OfDumpIn(FileSystem& fs, const std::string& directory) {
  const std::string dump = JoinPath(directory, "dump.rdb");
  if (!HF_TRY(fs.Exists(dump)) || HF_TRY(fs.IsDirectory(dump))) return std::nullopt;
  const std::string head = HF_TRY(Head(fs, dump));
  if (BeginsPreamble(head)) return HF_TRY(OfFile(fs, dump));
  HF_TRY_STATUS(RefuseWrappedFile(dump, head));
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format(
          "{} is not an RDB file: restore a copy, or move it away to start without its data",
          dump));
}

// Before Redis 7, or with appendonly just turned off, a data directory holds a single file.
Result<LogTarget> OfDirectoryWithoutManifest(FileSystem& fs, const std::string& directory) {
  if (HF_TRY(fs.Exists(JoinPath(directory, kCheckpointFile)))) {
    LogTarget target;
    target.checkpoint = directory;
    return target;
  }
  const auto single =
      HF_TRY(FindSingleFile(fs, directory, JoinPath(directory, kUsualDirectory), kUsualFile));
  if (single) {
    LogTarget target = HF_TRY(OfFile(fs, *single));
    HF_TRY_STATUS(ReadSingleFileAsStartDoes(fs, target.location.sources.front()));
    return target;
  }
  if (auto dump = HF_TRY(OfDumpIn(fs, directory))) return *std::move(dump);
  return MakeError(
      ErrorCode::kNotFound,
      fmt::format("{} contains no manifest, no appendonly.aof and no dump.rdb", directory));
}

}  // namespace

std::string AppendFilenameIn(const std::string& manifest_path) {
  const std::string name = FileNameOf(manifest_path);
  return name.ends_with(kManifestEnd) ? name.substr(0, name.size() - kManifestEnd.size()) : "";
}

Result<std::optional<std::string>> FindManifest(FileSystem& fs, const std::string& path) {
  if (HF_TRY(fs.IsDirectory(path))) {
    if (HF_TRY(fs.Exists(JoinPath(path, kCheckpointFile)))) return std::nullopt;
    return ManifestOfDirectory(fs, path);
  }
  if (path.ends_with(kManifestEnd) && !HF_TRY(fs.Exists(path))) {
    for (const std::string& implied : HF_TRY(ImpliedManifests(fs, DirectoryOf(path)))) {
      if (FileNameOf(implied) == FileNameOf(path)) return path;
    }
  }
  if (LooksLikeManifest(path, HF_TRY(Head(fs, path)))) return path;
  return std::nullopt;
}

Result<LogTarget> FindLog(FileSystem& fs, const std::string& path) {
  if (const auto manifest = HF_TRY(FindManifest(fs, path))) {
    LogTarget target = HF_TRY(OfManifest(fs, *manifest));
    const LogLocation& location = target.location;
    // A manifest that lists no files is not a data set. A crash during an import leaves one behind.
    if (location.checkpoint || !location.sources.empty() || location.manifest.cluster ||
        !HF_TRY(fs.IsDirectory(path)))
      return target;
    return HF_TRY(OfDumpIn(fs, path)).value_or(std::move(target));
  }
  return HF_TRY(fs.IsDirectory(path)) ? OfDirectoryWithoutManifest(fs, path) : OfFile(fs, path);
}

Result<std::vector<std::unique_ptr<FileLock>>> LockAround(FileSystem& fs,
                                                          const std::string& directory) {
  std::vector<std::unique_ptr<FileLock>> locks;
  for (const std::string& place : {directory, DirectoryOf(directory), directory + "/.."}) {
    const std::string path = JoinPath(place, kLockName);
    if (!HF_TRY(fs.Exists(path))) continue;
    locks.push_back(HF_TRY(fs.Lock(path)));
    break;
  }
  return locks;
}

}  // namespace holdfast::aof
