// Verifies the tables of the cold tier and of the kept checkpoints on the thread `cold-scrub`, at
// the rate of `cold-scrub-rate`. Damage in the live tier is reported like any other damage.
//
// DamageRepair owns it. The thread that opens the store calls Start, and the one that closes it
// calls Stop. Any thread may call the other methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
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
  void Cancel();
  void Stop();
  // Reads all tables now, on this thread.
  Status RunPass() HF_EXCLUDES(reading_);

  // Whether the newest checkpoint has a damaged table that the live tier no longer uses.
  bool FoundDamagedCheckpoint() const { return found_damaged_checkpoint_.load(); }
  void NoteSnapshot() { found_damaged_checkpoint_.store(false); }
  uint64_t bytes() const;
  uint64_t passes() const;

 private:
  void Step() HF_EXCLUDES(reading_);
  void ListCheckpoints() HF_REQUIRES(reading_);
  void ReportCheckpoints() HF_REQUIRES(reading_);

  Core& core_;
  const DataDirectory& directory_;
  std::unique_ptr<snapshot::TableScrub> scrub_;
  Mutex reading_;  // It lets one thread at a time read.
  std::atomic<bool> found_damaged_checkpoint_{false};
  PeriodicThread thread_;
};

}  // namespace holdfast
