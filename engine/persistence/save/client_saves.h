// Carries out SAVE and BGSAVE while the store writes the RDB file `dbfilename`, or still has one
// that it knows. Such a save ends only when that file is current or absent. LASTSAVE then counts
// only the saves of that file, so that an automatic snapshot cannot make a backup job copy an old
// one. The `save` rules and a stop renew a known file or set it aside too, and a failure of that
// refuses no write.
//
// StorePersistence owns it. It starts a thread at the first request. Any thread may call the
// methods, but the caller of Save must hold no lock. An error's message is the reply to the client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "engine/commands/persistence.h"
#include "engine/persistence/directory/dump_watch.h"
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
  // Does that if the file is still a known one, and may be outdated. A failure sets it aside.
  void RenewDump() HF_EXCLUDES(mutex_);
  // The data is loaded, and no client has written yet.
  void NoteLoaded() HF_EXCLUDES(mutex_);
  // A timer calls this. It starts the work on the RDB file that a `save` rule calls for.
  void Tick() HF_EXCLUDES(mutex_);
  // Joins the thread. Call SaveScheduler::ReleaseWaiters first.
  void Stop() HF_EXCLUDES(mutex_);
  // The store has taken its final save and closed its log. `had_own_copy` is what HasOwnCopy was
  // before the log was closed.
  void NoteClosed(bool had_own_copy) HF_EXCLUDES(mutex_);
  // Whether the store's own files have all data of the RDB file, and the next start reads them.
  bool HasOwnCopy() const;

  UnixMs LastSaveMs() const HF_EXCLUDES(mutex_);
  void FillFigures(commands::LogFigures& figures) const HF_EXCLUDES(mutex_);

 private:
  enum class Occasion : uint8_t { kClient, kRule, kStop };

  bool CanSaveOwnFiles() const;
  bool InvolvesDump() const;
  bool RulesRenewDump() const;
  bool IsRuleDue(uint64_t changes, int64_t now_ns) const HF_REQUIRES(mutex_);
  Status StartServing() HF_REQUIRES(mutex_);
  Status Request(bool schedule) HF_REQUIRES(mutex_);
  void Serve() HF_EXCLUDES(mutex_);
  void ServeRequests(uint64_t requests, Occasion occasion) HF_EXCLUDES(mutex_);
  void FollowRule() HF_EXCLUDES(mutex_);
  bool MayFollowRule() const HF_EXCLUDES(mutex_);
  Status RenewByRule() HF_EXCLUDES(mutex_);
  void SetAside(std::string_view reason) HF_EXCLUDES(mutex_);
  Status SaveOnce(Occasion occasion) HF_EXCLUDES(mutex_);
  Status SyncLog() const HF_EXCLUDES(mutex_);
  void NoteCurrent(uint64_t changes) HF_REQUIRES(mutex_);
  uint64_t Changes() const;
  DumpWatch::Activity ActivityOfStore(uint64_t changes) HF_REQUIRES(mutex_);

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
  // The file may lack any number of changes from before the start.
  bool predates_start_ HF_GUARDED_BY(mutex_) = false;
  bool had_replay_ HF_GUARDED_BY(mutex_) = false;
  bool is_rule_due_ HF_GUARDED_BY(mutex_) = false;  // It stays set until the work has ended.
  int64_t rules_begin_ns_ HF_GUARDED_BY(mutex_) = 0;
  // At this time, the renewals so far have taken a tenth of the time.
  int64_t paid_off_ns_ HF_GUARDED_BY(mutex_) = 0;
  UnixMs seen_snapshot_ms_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t logged_changes_ HF_GUARDED_BY(mutex_) = 0;
  bool has_warned_ HF_GUARDED_BY(mutex_) = false;  // The file could not be set aside.
  Status outcome_ HF_GUARDED_BY(mutex_);
  UnixMs last_save_ms_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
