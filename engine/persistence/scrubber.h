// Runs the scrub of the cold tier and of the kept checkpoints on the thread `cold-scrub`, at the
// rate of `cold-scrub-rate`. What it finds in the live tier is reported as any other damage is.
//
// DamageRepair owns it. The thread that opens the store calls Start, and the one that closes it
// calls Stop. Any thread may call the rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

namespace snapshot {
class TableScrub;
}
class Core;
class DataDirectory;

class Scrubber {
 public:
  Scrubber(Core& core, const DataDirectory& directory);
  ~Scrubber();
  Scrubber(const Scrubber&) = delete;
  Scrubber& operator=(const Scrubber&) = delete;

  // The tier is open. Nothing else is called before.
  void Attach();
  Status Start();
  // Makes a running pass end soon, and every later one fail.
  void Cancel() HF_EXCLUDES(mutex_);
  void Stop() HF_EXCLUDES(mutex_);
  // Reads all tables now, on this thread.
  Status RunPass() HF_EXCLUDES(reading_);

  // Whether the newest checkpoint has a damaged table that the live tier no longer uses.
  bool FoundDamagedCheckpoint() const { return found_damaged_checkpoint_.load(); }
  void NoteSnapshot() { found_damaged_checkpoint_.store(false); }
  uint64_t bytes() const;
  uint64_t passes() const;

 private:
  bool Pause() HF_EXCLUDES(mutex_);
  void ListCheckpoints() HF_REQUIRES(reading_);
  void ReportCheckpoints() HF_REQUIRES(reading_);

  Core& core_;
  const DataDirectory& directory_;
  std::unique_ptr<snapshot::TableScrub> scrub_;
  Mutex reading_;  // It lets one thread at a time read.
  Mutex mutex_;
  CondVar stopped_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  std::atomic<bool> found_damaged_checkpoint_{false};
  std::thread thread_;
};

}  // namespace holdfast
