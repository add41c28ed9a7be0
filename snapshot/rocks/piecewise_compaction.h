// Compacts the whole live tier without needing room for a second copy of it. RocksDB's universal
// compaction rewrites all rows in one job, and keeps the old tables until that job has ended.
//
//   1. While this object exists, the caller may delete many rows. RocksDB would answer that with a
//      full compaction, so its automatic compactions are paused. KeepUp replaces them.
//   2. Run merges everything above the bottom level into the staging level, in tables that line up
//      with those of the bottom level. Automatic compactions run during that job.
//   3. Run merges the staging level into the bottom level, a few tables at a time. Between two
//      pieces the caller can release the checkpoint that still links the old tables.
//      If the disk has no room for all of step 2, both steps are repeated, oldest tables first.
//   4. Run has the PieceCleaner rewrite the piece tables, again a few at a time.
//
// One object at a time, used by one thread that holds no lock. Reads and writes continue. After an
// error the tier has the same contents. The error is kUnavailable after LiveTier::Cancel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class PiecewiseCompaction {
 public:
  // It is called before each step with the bytes that the step may write. It tries to make room for
  // them, and returns how many bytes may be written.
  using MakeRoom = std::function<Result<uint64_t>(uint64_t wanted_bytes)>;
  struct Tables {
    uint64_t largest_bytes = 0;
    uint64_t compacting_bytes = 0;  // This is the input of all running compactions.
  };
  // The rows of the bottom level, which has no more than one for each key.
  struct BottomRows {
    uint64_t count = 0;
    uint64_t bytes = 0;
  };
  // Any thread may call these two at any time.
  static Tables TablesOf(const LiveTier& tier);
  static BottomRows BottomRowsOf(const LiveTier& tier);

  // Without `make_room`, every step is assumed to fit.
  explicit PiecewiseCompaction(LiveTier& tier, MakeRoom make_room = nullptr);
  ~PiecewiseCompaction();
  PiecewiseCompaction(const PiecewiseCompaction&) = delete;
  PiecewiseCompaction& operator=(const PiecewiseCompaction&) = delete;

  // Merges the files that have landed, if there are many. Call it often until Run is called.
  Status KeepUp();
  // Calls `between` after each piece of about `piece_bytes`, and stops at its first error.
  // If it `tolerates_dead`, it leaves more dead pieces, and rewrites far fewer live ones.
  Status Run(uint64_t piece_bytes, const std::function<Status()>& between,
             bool tolerates_dead = false);

 private:
  struct Staged {
    bool complete = true;  // No table that existed when Run began is left above the staging level.
    // If it is set, only the part of the staging level up to this key lines up with the bottom.
    std::optional<std::string> last_key = std::nullopt;
  };

  void SetPaused(size_t family, bool paused);
  Status AlignWithBottom();
  Result<uint64_t> RoomFor(uint64_t bytes) const;
  Result<Staged> Stage(size_t family, uint64_t last_sequence);
  Status MergeStaged(size_t family, const Staged& staged, uint64_t piece_bytes,
                     const std::function<Status()>& between);

  LiveTier& tier_;
  TierDatabase& database_;
  const MakeRoom make_room_;
  std::vector<bool> paused_;  // for each family
};

}  // namespace holdfast::snapshot
