// Reads the tables block by block in the background, so that damage is found before a reader needs
// the block. It reads the disk itself where the file system allows that, and then leaves the page
// cache as it is.
//
// Each table has a time at which it is due, and the one that has been due longest goes first. So
// new tables cannot keep old ones waiting. No file stays open between two steps. After a start all
// tables are due, in the order in which they were waiting before it (formats.md, "Scrub order").
//
// One thread at a time calls Step, RunPass and SaveOrder, and any thread may call the rest. The
// database outlives it. Damage in the live tier is reported to BackgroundErrors. It is private to
// snapshot/.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/sstable/table_block.h"

namespace holdfast::snapshot {

class TableBytes;
struct TierDatabase;

class TableScrub {
 public:
  using Clock = std::chrono::steady_clock;
  struct CheckpointDamage {
    std::string directory;
    Error error;
  };

  // The tables of the first step are due at once. Most later ones do not become this old.
  static constexpr std::chrono::minutes kNewTableDelay{2};
  static constexpr std::chrono::hours kPassInterval{24};

  explicit TableScrub(TierDatabase& database) : database_(database) {}

  // Reads about so many bytes of the tables that are due. What one step reads too much, such as the
  // rest of a long block, is deducted from the next steps.
  void Step(uint64_t bytes, Clock::time_point now = Clock::now());
  // Reads all tables now. Returns the first error that is not damage, or kUnavailable after Cancel.
  Status RunPass();
  // Records the order of the tables for the next start, if reading them takes long. Step also does
  // this now and then. Errors are ignored.
  void SaveOrder();
  void Cancel() { cancelled_.store(true); }

  // The tables in these directories are read too, unless the live tier has the same files.
  void SetCheckpoints(std::vector<std::string> directories);
  // Returns what was found in those tables since the last call.
  std::vector<CheckpointDamage> TakeCheckpointDamage();

  // Whether an earlier step has read more than the steps since then were allowed to.
  bool is_ahead() const { return debt_bytes_ > 0; }
  // Returns the size of a step with which one step a second reads the listed tables in a week.
  uint64_t WeeklyStepBytes() const {
    return table_bytes_ /
           static_cast<uint64_t>(std::chrono::seconds(std::chrono::weeks(1)).count());
  }
  uint64_t bytes() const { return bytes_.load(); }
  // A pass is complete when all tables that existed at its beginning have been read or removed.
  uint64_t passes() const { return passes_.load(); }

 private:
  struct Table {
    std::string checkpoint;  // It is empty for a table of the live tier.
    uint64_t bytes = 0;      // It is 0 if only the file tells its size.
    Clock::time_point due = {};
    bool is_in_pass = false;
    int read_errors = 0;
  };
  struct Position {
    std::string path;
    std::optional<std::vector<BlockPlace>> blocks = std::nullopt;
    size_t next = 0;
  };

  bool NeedsListing(Clock::time_point now);
  void List(Clock::time_point now);
  void RestoreOrder();
  void ListCheckpoints(std::map<std::string, Table>& tables);
  // Reads on in the current table. Returns the number of bytes.
  uint64_t Continue(uint64_t bytes, Clock::time_point now);
  std::string Verify(TableBytes& file, uint64_t size, uint64_t bytes);
  void Report(const std::string& path, const std::string& damage, bool is_read_error,
              Clock::time_point now);
  void CountPass();

  TierDatabase& database_;
  std::map<std::string, Table> tables_;  // The keys are their paths.
  uint64_t table_bytes_ = 0;
  std::optional<Clock::time_point> listed_at_;
  uint64_t listed_version_ = 0;   // This is the version of the TableCatalog.
  Clock::time_point idle_until_;  // No table is due before it.
  Clock::time_point saved_at_;
  bool order_has_changed_ = false;
  uint64_t step_bytes_ = 0;
  std::optional<Position> position_;
  uint64_t debt_bytes_ = 0;
  bool pass_has_read_ = false;
  Status failure_;
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> passes_{0};
  std::atomic<bool> cancelled_{false};
  Mutex mutex_;
  std::vector<std::string> checkpoints_ HF_GUARDED_BY(mutex_);
  bool checkpoints_have_changed_ HF_GUARDED_BY(mutex_) = false;
  std::vector<CheckpointDamage> checkpoint_damage_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
