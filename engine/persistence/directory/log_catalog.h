// Keeps the manifest of the store's log: which files make it up, in memory and on disk, always
// switched by one atomic rename. Owned by the DataDirectory; List comes from the log's sync thread,
// ReplaceBase and SwitchToCheckpoint from the rewrite or snapshot thread. After an error the file
// may say either: the same call is made again before a file that it may name is removed.
//
// A log that is turned on while the store runs holds nothing of the data set until its first base
// is complete. Until then what is listed stays in memory (*withheld*): the manifest on the disk
// goes on naming the log from before, and the files of the new one have numbers that do not follow
// it, so that recovery does not take them for a continuation.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/write/segment_catalog.h"
#include "engine/persistence/directory/held_file.h"
#include "holdfast/file_system.h"

namespace holdfast {

// What is no longer part of the data set and may be removed: names in the log's directory.
struct Superseded {
  std::vector<std::string> files;
  std::vector<std::string> checkpoints;  // aof::RemoveCheckpointDirectory
};

// What cannot be removed now is removed at the next start. With more than one thread, that many
// remove the files of a checkpoint, and a further one removes the other files.
void RemoveSuperseded(FileSystem& file_system, const std::string& directory, const Superseded& old,
                      size_t threads = 1);

class LogCatalog final : public aof::SegmentCatalog {
 public:
  // `written`: the disk's manifest is this one.
  LogCatalog(FileSystem& file_system, std::string manifest_path, std::string append_filename,
             aof::Manifest manifest, bool written = false);

  std::string NextName() override;
  Status List(const std::string& name, uint64_t file_id) override;

  // Returns true if the path leads to a manifest, and false if it has none. It is an error if the
  // manifest or its directory is another one than this catalog has written. No method overwrites
  // such a manifest.
  Result<bool> CheckStoredManifest();
  // Returns the path of the newest log file if another file has taken its place, or an empty text.
  // It is right only while a writer keeps that file open.
  std::string FindReplacedLog();

  // The manifest as it is in memory is durable then. One that is written already needs no space.
  Status Write();
  // Files are about to be listed as a log of the newest checkpoint, which may have been made while
  // there was none: it is said that it has one from now on, as otherwise no start would read it. No
  // file that nobody lists is left.
  Status BeginLog();
  // From now on nothing is written to the disk before ReplaceBase or SwitchToCheckpoint, and the
  // next file has a number that follows neither what is listed or awaited nor `newest_there`, the
  // highest in the directory (0: none). No name that was given out is still to be listed.
  void Withhold(int64_t newest_there);
  bool withheld() const { return withheld_.load(std::memory_order_acquire); }
  // The data has changed in a way that the log does not record. The log of the older checkpoints
  // therefore does not lead to the next one.
  void NoteUnloggedChange();
  aof::Manifest manifest();
  // The name that the next base will have.
  std::string NextBaseName();
  // The base of a log that has no files yet; no log writer runs.
  Status SetFirstBase(const std::string& name, uint64_t file_id);
  // One rename: `name` is the base, the first incremental file is `first_incremental`. Returns what
  // is no longer part of the log and may be removed: checkpoints are, if they are of another data
  // set, whose log this one takes over from. After an error the disk's manifest may name the new
  // base all the same, so that name is never given to another file.
  Result<Superseded> ReplaceBase(const std::string& name, uint64_t file_id,
                                 const std::string& first_incremental);

  // The newest checkpoint, which from now on stays when it is superseded; none: there is none.
  // Each pin is ended by one call of Unpin.
  std::optional<aof::CheckpointEntry> PinNewestCheckpoint();
  void Unpin(const std::string& name);
  // The names of the superseded checkpoints that stay only because they are pinned.
  std::vector<std::string> CheckpointsKeptByPins();
  // Whether the next checkpoint becomes the data set. Otherwise it is passed to KeepUnlisted.
  void set_lists_checkpoint(bool lists) { lists_checkpoint_ = lists; }
  bool lists_checkpoint() const { return lists_checkpoint_; }
  // Makes a checkpoint the newest one to pin, without changing the manifest. The next snapshot or
  // the next start removes it.
  Superseded KeepUnlisted(const std::string& name, uint64_t id);
  // The name that the next checkpoint will have.
  std::string NextCheckpointName();
  // One rename: checkpoint `name` with the log from `first_incremental` on (empty: there is no log)
  // is the data set, `keep` checkpoints in all and the log since the oldest of them stay. A node
  // that keeps its history goes on listing the older ones too. After an
  // error the caller removes nothing: the disk's manifest may name the new checkpoint all the same,
  // so that name is never given to another.
  Result<Superseded> SwitchToCheckpoint(const std::string& name, uint64_t id,
                                        const std::string& first_incremental, size_t keep);

  // Says whether the next switches retain the files that they replace. Otherwise, and after a gap
  // in the log, a switch also releases all files that were retained before.
  void SetKeepsHistory(bool keeps);
  // The next two methods name a period by the number of its first log file, and do nothing if it is
  // gone. They change the manifest only in memory, and the returned files may be removed at once.
  // Releases that period and all older ones.
  Superseded ReleaseHistory(int64_t first_log);
  // Releases the start of that period, and adds its log to the previous one.
  Superseded MergeHistory(int64_t first_log);
  // Brings the manifest on disk up to date with those changes, unless the log is withheld.
  Status WriteHistory();
  // A node's history consists of listed checkpoints, because its log is not in the manifest. This
  // releases those with the numbers from `first` to `last`, which are older than the newest one. It
  // needs no free space.
  Superseded ReleaseCheckpoints(int64_t first, int64_t last);

 private:
  int64_t FollowingSequence() const;
  int64_t NextSequence() const;
  int64_t NextBaseSequence() const;
  int64_t NextCheckpointSequence() const;
  // It removes the `added` files if the disk had no room for the manifest that names them.
  Status Switch(const aof::Manifest& manifest, const Superseded& added = {});
  Result<bool> CheckStoredManifestLocked() const;
  Status Store(const aof::Manifest& manifest);
  void NoteNewestLog(const std::string& name);
  void UpdateHistory(aof::Manifest& changed, Superseded& superseded) const;
  void KeepPinned(Superseded& superseded);

  FileSystem& file_system_;
  const std::string manifest_path_;
  const std::string append_filename_;
  std::mutex mutex_;
  aof::Manifest manifest_;
  bool written_;
  // The disk has one of these, apart from its retained files. There are two after a failed write,
  // and none until a manifest of another data set has been replaced.
  std::vector<aof::Manifest> maybe_stored_;
  HeldFile directory_;
  HeldFile newest_log_;
  std::string newest_log_path_;
  bool has_unlogged_change_ = false;
  std::atomic<bool> lists_checkpoint_{true};
  std::optional<aof::CheckpointEntry> unlisted_;
  bool keeps_history_ = false;
  std::atomic<bool> withheld_{false};       // changes under the mutex
  int64_t least_sequence_ = 0;              // of the next incremental file
  int64_t newest_base_sequence_ = 0;        // tried so far
  int64_t newest_checkpoint_sequence_ = 0;  // as well
  std::vector<std::string> pins_;           // the name of a checkpoint for each pin
  // Of switches that failed, or pinned when they were superseded; removed after one that works.
  std::vector<std::string> void_bases_;
  std::vector<std::string> void_checkpoints_;
};

}  // namespace holdfast
