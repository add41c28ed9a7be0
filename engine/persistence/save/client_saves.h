// Carries out SAVE and BGSAVE while the store writes the RDB file `dbfilename`, or still has one
// that it knows. Such a save ends only when that file is current or absent. LASTSAVE then counts
// only these saves, so that an automatic snapshot cannot make a backup job copy an old file.
//
// StorePersistence owns it. It starts a thread at the first request. Any thread may call the
// methods, but the caller of Save must hold no lock. An error's message is the reply to the client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <thread>

#include "engine/commands/persistence.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;
class DiskLimit;
class DumpFile;
class RdbImageWriter;
class SaveScheduler;

class ClientSaves {
 public:
  ClientSaves(Core& core, const DataDirectory& directory, SaveScheduler& scheduler,
              RdbImageWriter& images, DumpFile& dump, DiskLimit& disk);

  bool WritesDump() const;
  // Without `schedule`, these two return kBusy during another client's save.
  Result<std::string> Start(bool schedule) HF_EXCLUDES(mutex_);
  Status Save(bool schedule) HF_EXCLUDES(mutex_);
  // Returns whether a stop has to renew the RDB file, as that of Redis does.
  bool RenewsDumpAtStop() const;
  // Does that if the file is still a known one, and may be outdated. A failure is only logged.
  void RenewDump() HF_EXCLUDES(mutex_);
  // The data is loaded, and no client has written yet.
  void NoteLoaded() HF_EXCLUDES(mutex_);
  // Logs one warning in the life of the process, after a change that the RDB file lacks.
  void WarnOfOutdatedDump() HF_EXCLUDES(mutex_);
  // Joins the thread. Call SaveScheduler::ReleaseWaiters first.
  void Stop() HF_EXCLUDES(mutex_);

  UnixMs LastSaveMs() const HF_EXCLUDES(mutex_);
  void FillFigures(commands::LogFigures& figures) const HF_EXCLUDES(mutex_);

 private:
  bool CanSaveOwnFiles() const;
  bool InvolvesDump() const;
  Status Request(bool schedule) HF_REQUIRES(mutex_);
  void Serve() HF_EXCLUDES(mutex_);
  Status SaveOnce(bool is_renewal);
  uint64_t Changes() const;

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  RdbImageWriter& images_;
  DumpFile& dump_;
  DiskLimit& disk_;

  mutable Mutex mutex_;
  CondVar changed_;
  std::thread thread_ HF_GUARDED_BY(mutex_);
  bool stopped_ HF_GUARDED_BY(mutex_) = false;
  uint64_t requests_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t served_ HF_GUARDED_BY(mutex_) = 0;
  bool renews_ HF_GUARDED_BY(mutex_) = false;
  // The store had made so many changes at its start, or when the newest RDB file began.
  std::optional<uint64_t> changes_in_dump_ HF_GUARDED_BY(mutex_);
  bool has_written_dump_ HF_GUARDED_BY(mutex_) = false;
  bool has_warned_ HF_GUARDED_BY(mutex_) = false;
  Status outcome_ HF_GUARDED_BY(mutex_);
  UnixMs last_save_ms_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
