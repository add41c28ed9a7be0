// Gives the disk space of dead pieces back, and keeps the number of piece tables low. It drops the
// tables that are dead, rewrites those that are mostly dead, merges small ones, and replaces LZ4
// with zstd when there is time for it.
//
// The tier's database owns it. It has no thread: any thread may call it without locks, and jobs run
// one at a time. After an error the tables are as they were. It is private to snapshot/.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/pieces/piece_cleaning_plan.h"
#include "snapshot/pieces/piece_tables.h"

namespace holdfast::snapshot {

class PieceFamily;
struct RocksHandles;

class PieceCleaner {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Effort : uint8_t {
    kBusy,    // Pieces are landing, so it copies as little as it can.
    kIdle,    // It leaves an eighth of a table dead at most, and recompresses.
    kSteady,  // A cache is making room, so it begins when an eighth of all bytes is dead.
    kRoom,    // The disk is short of room, so it leaves 3% at most.
    kAll,
  };

  // The landings add to `bytes_landed`. Without `zstd` it never recompresses.
  PieceCleaner(RocksHandles& rocks, PieceFamily& family, const std::atomic<uint64_t>& bytes_landed,
               uint64_t table_bytes, bool zstd);

  // Runs one job of the background work, and returns false if there is none. After a failure it
  // rewrites nothing for a while.
  Result<bool> Step(Effort effort, Clock::time_point now);
  // Cleans the tables that exist now. It stops at the first error, which is kUnavailable after
  // Cancel.
  Status Run(Effort effort);

  // Returns the tables that a step should look at next, and moves them to the end of the queue.
  // They are neighbours. Tables whose keys have expired count as the oldest.
  PieceTables::List TakeOldest(int64_t now_ms);
  // Returns true if TakeOldest has yet to take a table that was queued at this PieceTables::Clock.
  bool HasTablesBefore(uint64_t clock);
  // Rewrites the tables between these two piece numbers as one, and returns the bytes that this
  // frees. With kSteady it does so if an eighth of them is dead, and with kRoom if anything is
  // gained.
  Result<uint64_t> CleanBetween(uint64_t first, uint64_t last, Effort effort);

  // The tables that it writes get about this size. 0 restores the default.
  void SetTableBytes(uint64_t bytes) { limited_table_bytes_.store(bytes); }
  // In a large tier, jobs may write tables of this size instead. 0 means that the tier is small.
  void SetGrownTableBytes(uint64_t bytes) { grown_table_bytes_.store(bytes); }
  bool HasDiskLimit() const { return limited_table_bytes_.load() != 0; }
  // A landing has found the disk full. TakeRoomRequest returns true once for that.
  void RequestRoom() { room_requested_.store(true); }
  bool TakeRoomRequest() { return room_requested_.exchange(false); }
  // The collector calls these around each sweep, so that a slow sweep counts as congestion.
  void NoteSweepBegun();
  void NoteSweepEnded() { landed_before_sweep_.store(kNoSweep); }

  // Returns true if the cleaning has fallen so far behind that writers should wait.
  bool Congested() const;
  // Returns true if the store is idle and clean, and a new checkpoint would free much disk space.
  bool CheckpointIsStale() const;

 private:
  using Tables = std::span<const PieceTables::Table>;
  static constexpr uint64_t kNoSweep = UINT64_MAX;

  struct Backoff {
    std::chrono::seconds pause{0};
    Clock::time_point until = {};

    void Extend(Clock::time_point now, std::chrono::seconds longest);
  };

  CleaningRules RulesFor(Effort effort) const;
  std::vector<PieceTableFacts> FactsOf(Tables tables) const;
  Result<bool> DropDead();
  Result<bool> RewriteSome(Tables tables, std::span<const PieceTableFacts> facts, Effort effort,
                           Clock::time_point now) HF_REQUIRES(mutex_);
  uint64_t FreeBytes() const;
  Status RunJob(Tables tables, bool recompress, Effort effort, Clock::time_point now)
      HF_REQUIRES(mutex_);
  Status Rewrite(Tables tables, bool recompress, Effort effort);
  void SetAsideUnreadable(Tables tables, Clock::time_point now) HF_REQUIRES(mutex_);
  void ExcludeUnreadable(Tables tables, std::span<PieceTableFacts> facts, Clock::time_point now)
      HF_REQUIRES(mutex_);
  bool ExcludeLinked(Tables tables, std::span<PieceTableFacts> facts) const;

  RocksHandles& rocks_;
  PieceFamily& family_;
  const std::atomic<uint64_t>& bytes_landed_;
  PieceTables& tables_;
  const uint64_t table_bytes_;
  const bool zstd_;
  std::atomic<uint64_t> limited_table_bytes_{0};
  std::atomic<uint64_t> grown_table_bytes_{0};
  std::atomic<bool> room_requested_{false};
  std::atomic<bool> idle_and_clean_{false};
  std::atomic<bool> waits_for_checkpoint_{false};
  std::atomic<uint64_t> landed_before_sweep_{kNoSweep};
  std::atomic<uint64_t> tables_after_merges_;  // So many were left when no merge was due.
  std::atomic<uint64_t> stuck_bytes_{0};       // These dead bytes lie in unreadable tables.
  Mutex mutex_;
  Backoff backoff_ HF_GUARDED_BY(mutex_);
  std::map<std::string, Backoff> unreadable_ HF_GUARDED_BY(mutex_);  // The key is a table's path.
};

}  // namespace holdfast::snapshot
