// Owns the RDB file `dbfilename`. It knows whether the store has adopted or written the file that
// is there, replaces it atomically, and sets it aside when it is out of date. Only a file that the
// store has written itself is ever overwritten.
//
// StorePersistence owns it. The opening thread calls Prepare and Start. Afterwards one thread at a
// time calls Replace or Retire, and any thread may call the other methods. After an error, the
// previous file is still in its place or has been set aside.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "aof/read/dump_record.h"
#include "engine/persistence/directory/dump_watch.h"
#include "engine/persistence/directory/file_users.h"
#include "engine/support/mutex.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;

class DumpFile {
 public:
  DumpFile(Core& core, const DataDirectory& directory)
      : core_(core), directory_(directory), watch_(core, directory) {}

  // Finishes or removes what an interrupted Replace has left. Call it before the data is looked
  // for.
  Status Prepare();
  // Records the file that is there, or warns of it. The data is loaded, and no client has written.
  Status Start() HF_EXCLUDES(mutex_);
  // A store that persisted nothing has got a log directory, which has to hold the record too.
  Status BeginRecord() HF_EXCLUDES(mutex_);

  // `fill` writes the new contents to an empty file.
  Status Replace(const std::function<Status(File&)>& fill) HF_EXCLUDES(mutex_);
  // Sets a known file aside. The store's own files must hold its data durably. `reason` follows
  // the word "because".
  Status Retire(std::string_view reason) HF_EXCLUDES(mutex_);

  // Looks at the file, and returns whether the store has adopted or written it.
  bool HasKnownFile() HF_EXCLUDES(mutex_);
  // Whether the file that was last seen is one that the store has adopted or written.
  bool is_known() const { return is_known_.load(); }
  // Whether the store has written that file.
  bool is_own() const { return is_own_.load(); }
  // Whether the store has loaded its own files, which may be newer than the RDB file.
  bool had_own_data() const { return had_own_data_; }
  DumpWatch& watch() { return watch_; }

 private:
  struct Paths;

  Paths CurrentPaths() const;
  std::string RecordPath() const;
  Status Install(const Paths& paths) HF_EXCLUDES(mutex_);
  aof::DumpOrigin OriginOfFirstFile(const std::string& path) const;
  Status WriteRecord() HF_REQUIRES(mutex_);
  Status WriteOrRemoveRecord() HF_REQUIRES(mutex_);

  Core& core_;
  const DataDirectory& directory_;
  bool had_own_data_ = false;
  std::atomic<bool> is_known_{false};
  std::atomic<bool> is_own_{false};
  DumpWatch watch_;
  std::optional<NameClaim> claim_;

  Mutex mutex_;
  aof::DumpRecord record_ HF_GUARDED_BY(mutex_);
  bool has_log_directory_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
