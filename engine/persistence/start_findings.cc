#include "engine/persistence/start_findings.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "aof/check/header_repair.h"
#include "aof/format/manifest.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// A warning is not worth a failed start, so what cannot be looked at counts as absent.
bool HoldsBytes(FileSystem& files, const std::string& path) {
  if (files.IsDirectory(path).value_or(true)) return false;
  const auto file = files.Open(path, {});
  return file && (*file)->Size().value_or(0) > 0;
}

std::vector<std::string> NamesIn(FileSystem& files, const std::string& directory) {
  return files.List(directory).value_or(std::vector<std::string>());
}

// Data that a start with another appendfilename, appenddirname or dbfilename would read.
std::vector<std::string> DataFilesIn(FileSystem& files, const config::Config& config) {
  const std::string directory = config.Text("dir");
  const std::string dump = config.Text("dbfilename");
  std::vector<std::string> found;
  for (const std::string& name : NamesIn(files, directory)) {
    const std::string path = aof::JoinPath(directory, name);
    if (name == config.Text("appenddirname")) {
      for (const std::string& inner : NamesIn(files, path)) {
        if (inner.ends_with(".manifest") && !inner.starts_with("temp-"))
          found.push_back(aof::JoinPath(path, inner));
      }
    } else if (name.ends_with(".aof") || (!dump.empty() && (name == dump || name == "dump.rdb"))) {
      found.push_back(path);
    } else {
      found.push_back(aof::JoinPath(path, aof::ManifestFileName(config.Text("appendfilename"))));
    }
  }
  std::erase_if(found, [&files](const std::string& path) { return !HoldsBytes(files, path); });
  return found;
}

// Holdfast 0.2.0 could move the file and then begin a new data set beside it.
Status CheckForMovedFile(Core& core, const aof::LogLocation& location, bool empty) {
  const std::string name = core.config().Text("appendfilename");
  if (location.manifest.base && location.manifest.base->name == name) return {};
  const std::string path = aof::JoinPath(location.directory, name);
  if (!HoldsBytes(core.file_system(), path)) return {};
  std::string finding = fmt::format(
      "{0} is a log that the manifest does not list: to load its data, start with --import {0} and "
      "an empty dir; if it is not needed, move it away",
      path);
  if (empty) return MakeError(ErrorCode::kInvalidArgument, std::move(finding));
  core.Report(LogLevel::kWarning, finding);
  return {};
}

}  // namespace

Status CheckForUnreadData(Core& core, const aof::LogLocation* location, bool empty) {
  if (core.in_memory()) return {};
  if (location != nullptr) HF_TRY_STATUS(CheckForMovedFile(core, *location, empty));
  if (!empty) return {};
  for (const std::string& path : DataFilesIn(core.file_system(), core.config())) {
    if (location != nullptr && (path == location->manifest_path ||
                                std::ranges::find(location->sources, path, &aof::LogSource::path) !=
                                    location->sources.end()))
      continue;
    core.Report(LogLevel::kWarning,
                fmt::format("The store is empty, and {} is not read with this configuration (see "
                            "appendonly, appenddirname, appendfilename, dbfilename and import)",
                            path));
  }
  return {};
}

Error RefusalOfDamage(FileSystem& files, const aof::LogReader& reader, bool has_checkpoint) {
  const aof::LogVerdict& verdict = reader.verdict();
  HF_CHECK(verdict.kind == aof::LogVerdict::Kind::kDamage);
  Error refusal{ErrorCode::kCorruption, verdict.Text()};
  if (const Status cuttable = aof::CheckCuttable(reader); !cuttable) {
    refusal.message += "; " + cuttable.error().message;
  } else if (!has_checkpoint && verdict.source == 0 && reader.states().front().end == 0 &&
             !aof::HasRestorableHeader(files, reader.sources().front()).value_or(true)) {
    refusal.message +=
        "; the damage is at the start of the log, so no repair can keep any of it: restore a copy, "
        "or move the log away to start without its data";
  }
  return refusal;
}

Error WithCheckpointAdvice(Error error, const aof::LogLocation& location) {
  if (error.code != ErrorCode::kCorruption || !location.checkpoint) return error;
  const std::vector<aof::CheckpointEntry>& kept = location.manifest.checkpoints;
  if (kept.size() > 1 && kept[kept.size() - 2].log_sequence) return error;
  error.message +=
      "; no older checkpoint with a log is kept (snapshot-keep), so the checkpoint cannot be "
      "repaired: restore a copy";
  return error;
}

}  // namespace holdfast
