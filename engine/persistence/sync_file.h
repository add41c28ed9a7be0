// The RDB file of a full synchronization, which stays in the data directory until the data that was
// loaded from it is durable. While the store's own files hold only a part of that data, this file
// is the whole copy. formats.md describes its bytes.
//
// StorePersistence owns it. The thread that opens the store calls Find, one background thread calls
// Tick, and the thread of the link to the primary calls the methods that change the file.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/core/primary_position.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/support/mutex.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;

// What is needed to load a primary's RDB file.
struct SyncLabel {
  uint64_t rdb_bytes = 0;
  std::string id = {};  // It is empty if the primary's stream cannot be resumed.
  uint64_t offset = 0;
  // In a cluster, the position of the incomplete data has this number instead of a database. A node
  // can therefore tell whether its file is left over from an earlier synchronization.
  uint32_t tag = 0;
};

class SyncFile {
 public:
  static constexpr char kName[] = "full-sync.rdb";

  struct Opened {
    std::unique_ptr<File> file;
    SyncLabel label;
  };

  SyncFile(Core& core, const DataDirectory& directory, SaveScheduler& scheduler)
      : core_(core), directory_(directory), scheduler_(scheduler) {}

  // Looks for the files of an earlier process. The data directory must be open.
  Status Find() HF_EXCLUDES(mutex_);
  // Removes the file once the store has whole data that is durable, and requests a save if nothing
  // else would make the data durable.
  void Tick() HF_EXCLUDES(mutex_);

  // A store that persists nothing keeps no file.
  bool IsWanted() const;
  // Refuses a step that endangers the last whole copy of the data, with kNoSpace. With
  // `repl-allow-unsafe-sync`, it logs the consequence instead.
  Status AllowUnsafe(std::string_view finding, std::string_view remedy,
                     std::string_view consequence) const;
  // Creates the file that receives the next transfer. `announced_bytes` is 0 if its size is
  // unknown.
  Result<std::unique_ptr<File>> BeginTransfer(uint64_t announced_bytes) HF_EXCLUDES(mutex_);
  // Makes the received and verified file durable, in place of an earlier one, and sets the label's
  // tag. The store's data may be deleted only after this has succeeded.
  Status Keep(File& file, SyncLabel& label) HF_EXCLUDES(mutex_);
  // The store has deleted its data in order to load a file. This may wait for a snapshot.
  void NoteCleared();
  // The store has loaded the whole file.
  void NoteLoaded() HF_EXCLUDES(mutex_);
  // This follows each call of BeginTransfer, after the load or after a failure.
  void EndTransfer() HF_EXCLUDES(mutex_);

  // Whether the data at this position is incomplete, and there is a file that may complete it.
  bool MayComplete(const PrimaryPosition& position) const HF_EXCLUDES(mutex_);
  // Errors: kNotFound if the file is gone or belongs to another synchronization, and kCorruption.
  Result<Opened> Open() const;
  // Gives the file a name under which it is never loaded or removed.
  Status SetAside() HF_EXCLUDES(mutex_);
  std::string Path() const;

 private:
  // The store has had whole data since `mark` was taken.
  struct Release {
    SaveScheduler::Mark mark;
    bool save_requested = false;
  };

  std::string IncomingPath() const;
  Status MakeRoomForTransfer(uint64_t announced_bytes) HF_REQUIRES(mutex_);
  uint32_t ChooseTag() const;
  bool HasCurrentPosition() HF_REQUIRES(mutex_);
  void TickInCluster(const Release& release, const PrimaryPosition& position) HF_REQUIRES(mutex_);
  void TickStandalone(Release& release) HF_REQUIRES(mutex_);
  Status Remove() HF_REQUIRES(mutex_);
  Status RenameToUnused() HF_REQUIRES(mutex_);

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;

  mutable Mutex mutex_;  // The scheduler's mutex and the position's are taken under it.
  bool exists_ HF_GUARDED_BY(mutex_) = false;
  // The file has been kept, and the position may still be that of the previous data.
  bool loading_ HF_GUARDED_BY(mutex_) = false;
  bool loaded_here_ HF_GUARDED_BY(mutex_) = false;
  uint64_t catch_up_ticket_ HF_GUARDED_BY(mutex_) = 0;
  std::optional<Release> release_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
