// The RDB files, AOF files and backups that the operands of `cluster import` name. An AOF file is
// replayed into a temporary checkpoint, which the destructor removes.
//
// One thread owns and uses it, and no source is changed. An error is a sentence for the operator.
#pragma once

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/commands/slot_map.h"
#include "engine/core/settings_record.h"
#include "engine/persistence/replay/unsupported_types.h"
#include "engine/scratch/cluster_backup.h"
#include "holdfast/result.h"
#include "server/cluster/import/scratch_space.h"

namespace holdfast::cluster {

struct FileSource {
  std::string path;
  std::string checkpoint = {};  // It is empty for an RDB file.
  // A part of a sharded backup may have outdated keys in other shards.
  commands::ShardSet shards = ~commands::ShardSet();
  bool has_libraries = true;  // It is false if the part of its root is imported too.
};

class FileSources {
 public:
  // Unless `report_skipped` is empty, keys of unsupported types are left out and reported to it.
  FileSources(const ScratchSpace& scratch, SkippedCommands::Report report_skipped)
      : scratch_(scratch), report_skipped_(std::move(report_skipped)) {}
  ~FileSources();
  FileSources(const FileSources&) = delete;
  FileSources& operator=(const FileSources&) = delete;

  // A folder is a backup, or has backups as its folders. CheckPartsFit explains the other
  // arguments.
  Status Find(std::span<const std::string> paths, const commands::ShardSet& wanted,
              bool accepts_loss);
  const std::vector<FileSource>& all() const { return sources_; }
  const std::vector<StoredBackup>& backups() const { return backups_; }
  // Returns the users and shared parameters of the one root or sole group among the sources.
  Result<SettingsRecord> ReadSettings() const;

 private:
  Status AddFolder(const std::string& path);
  Status AddFile(const std::string& path);
  Result<std::string> ReplayLog(const std::string& path);

  const ScratchSpace& scratch_;
  const SkippedCommands::Report report_skipped_;
  FileSystem& files_ = *scratch_.files;
  std::vector<FileSource> sources_;
  std::vector<StoredBackup> backups_;
  std::string problems_;  // They explain why the parts of a backup may not fit.
  std::vector<std::string> temporary_checkpoints_;
};

}  // namespace holdfast::cluster
