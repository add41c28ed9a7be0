// Notices when a file that the next start needs has been removed from under the running store, or
// when the open log has been replaced. The store still has all data then, so a save writes a whole
// data set again.
//
// StorePersistence owns it. Any thread that holds no lock may call it. Nothing here fails: a
// directory that cannot be listed counts as complete. A node of a cluster does not use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/persistence/directory/directory_version.h"
#include "engine/support/mutex.h"

namespace holdfast {

namespace aof {
struct CheckpointEntry;
struct Manifest;
}  // namespace aof

class Core;
class DataDirectory;
class SaveScheduler;

class MissingFiles {
 public:
  MissingFiles(Core& core, const DataDirectory& directory, SaveScheduler& scheduler)
      : core_(core), directory_(directory), scheduler_(scheduler) {}

  // A temporary store does not call this, because its owner may take its files away.
  void Enable() { enabled_.store(true); }
  // Lists the directories every few seconds, and requests a save if a file is missing.
  void Tick() HF_EXCLUDES(mutex_);
  // Lists them now, and leaves the save to SaveScheduler::Stop.
  void CheckBeforeStop() HF_EXCLUDES(mutex_);

 private:
  bool NeedsSave() HF_EXCLUDES(mutex_);
  // These return the path of a missing file, or an empty string.
  std::string MissingOfLog(const aof::Manifest& manifest) const;
  std::string MissingOfCheckpoint(const aof::CheckpointEntry& checkpoint) HF_REQUIRES(mutex_);
  // This one returns nullopt if the directory cannot be listed.
  std::optional<std::string> FirstMissing(const std::string& directory,
                                          const std::vector<std::string>& names) const;

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  std::atomic<bool> enabled_{false};
  Mutex mutex_;
  std::optional<int64_t> checked_ms_ HF_GUARDED_BY(mutex_);
  bool reported_ HF_GUARDED_BY(mutex_) = false;
  // The checkpoint with this ID has these files.
  std::optional<uint64_t> checkpoint_id_ HF_GUARDED_BY(mutex_);
  std::vector<std::string> checkpoint_files_ HF_GUARDED_BY(mutex_);
  // Its directory has had this version since that time.
  std::optional<DirectoryVersion> version_ HF_GUARDED_BY(mutex_);
  int64_t version_since_ms_ HF_GUARDED_BY(mutex_) = 0;
  // No file can be missing while the version stays the same.
  bool is_complete_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
