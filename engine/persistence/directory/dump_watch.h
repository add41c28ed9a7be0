// Notes which RDB file lies under `dbfilename` while a store runs, and whether the store has
// written since. The times of files cannot tell that to the next start, because chown, touch and a
// copy of the directory change them. See formats.md, "Record of RDB files".
//
// The DumpFile owns the DumpWatch, and any thread may call it. Nothing here fails: a note that
// cannot be written is missing, and the next start then refuses where it cannot tell.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "aof/read/log_recovery.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"

namespace holdfast {

class Core;
class DataDirectory;

// These count from the Unix epoch, and are 0 if they are not known.
struct FileTimes {
  std::chrono::nanoseconds created{0};
  std::chrono::nanoseconds modified{0};
  // The last status change of the file or of a link to it. The file has not arrived later.
  std::chrono::nanoseconds changed{0};
};

FileTimes TimesOfFile(const std::string& path);

struct DumpSighting {
  // Says what the store has done since it saw the file. Stored on disk: never renumber.
  enum class Since : uint8_t { kNothing = 0, kWrite = 1, kSave = 2 };

  std::string name;         // This was the value of `dbfilename`.
  std::string fingerprint;  // It is empty if there was no file.
  std::chrono::nanoseconds arrival{0};
  Since since = Since::kNothing;
  // After a clean stop, this is the FingerprintDataSet of what the store has left.
  std::string data_set;
};

std::string DumpSightingPath(const aof::LogLocation& log);
// Returns nothing if the note is missing or damaged.
std::optional<DumpSighting> ReadDumpSighting(FileSystem& files, const aof::LogLocation& log);
// The result changes with each write to the data set, but not with a copy. It is empty on an error.
std::string FingerprintDataSet(FileSystem& files, const aof::LogLocation& log);

class DumpWatch {
 public:
  // Only a difference between two readings has a meaning.
  struct Activity {
    uint64_t logged_changes = 0;
    UnixMs last_save_ms = 0;
  };

  DumpWatch(Core& core, const DataDirectory& directory) : core_(core), directory_(directory) {}

  // Call it once the store has a log directory.
  void Begin() HF_EXCLUDES(mutex_);
  void Look(const Activity& activity) HF_EXCLUDES(mutex_);
  // The store has closed its files.
  void End(const Activity& activity) HF_EXCLUDES(mutex_);

 private:
  bool Update(const Activity& activity) HF_REQUIRES(mutex_);
  void Write() HF_REQUIRES(mutex_);

  Core& core_;
  const DataDirectory& directory_;

  Mutex mutex_;
  std::string path_ HF_GUARDED_BY(mutex_);  // It is empty while nothing is watched.
  DumpSighting sighting_ HF_GUARDED_BY(mutex_);
  Activity at_sighting_ HF_GUARDED_BY(mutex_);
  // The file is read again only if these have changed.
  std::optional<FileTimes> times_ HF_GUARDED_BY(mutex_);
  std::chrono::nanoseconds looked_at_ HF_GUARDED_BY(mutex_){0};
};

}  // namespace holdfast
