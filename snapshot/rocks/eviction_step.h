// The part of a step that frees space in the piece tables. It takes the oldest tables and lists the
// keys of their values. A cache deletes some of these keys. The step then frees the values that
// have no key, and rewrites the tables without them.
//
// There is one object at a time. One thread uses it, and holds no lock. Errors are those of
// LiveTier, and the tier keeps its contents after one.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class EvictionStep {
 public:
  struct Key {
    SpaceId space = 0;
    std::string name;
    UnixMs expiry_ms = 0;
    uint64_t value_id = 0;
    uint64_t bytes = 0;        // Its value takes so much on disk.
    uint64_t taken_bytes = 0;  // It stands for so much of the tables.
  };
  struct Tables {
    uint64_t bytes = 0;       // It is 0 if there is no table.
    uint64_t dead_bytes = 0;  // No row names these.
    std::vector<Key> keys = {};
  };

  // These functions need no step, and any thread may call them.
  static bool IsInPieceTables(const LiveTier& tier, uint64_t value_id);
  // Describes all tables by a sample, in which each byte without a mark has the same chance.
  static Tables Sample(LiveTier& tier, SeededRandom& random);
  // A pass that began at this clock is over when no earlier table is left to take.
  static uint64_t Clock(const LiveTier& tier);
  static bool HasTablesBefore(LiveTier& tier, uint64_t clock);
  // The caller has deleted so many keys whose values lie in their rows.
  static void NoteDeletedRows(LiveTier& tier, uint64_t rows);

  explicit EvictionStep(LiveTier& tier);
  ~EvictionStep();
  EvictionStep(const EvictionStep&) = delete;
  EvictionStep& operator=(const EvictionStep&) = delete;

  // Runs one job that frees space or merges tables without any deletion. It returns false if no
  // such job is worthwhile.
  Result<bool> CleanWithoutDeleting();
  // Chooses the tables, and moves them to the end of the queue. Keys that cannot be read are left
  // out. The tables return to the front of the queue when most of their keys have expired. Call it
  // at most once.
  Tables TakeOldest(UnixMs now_ms);
  // Frees the values of the deleted keys, and those in the tables that were dead before. The
  // deletions must have landed. It fails with kBusy while a snapshot links the tables, and can then
  // be repeated.
  Status FreeValues(std::span<const uint64_t> deleted_ids, const LiveTier::IsHeld& is_referenced);
  // Rewrites the taken tables if an eighth of their bytes is dead, and returns those bytes or 0.
  // If it `is_strict`, 3% are enough, and so is a better compression.
  Result<uint64_t> Rewrite(bool is_strict);

 private:
  struct State;

  TierDatabase& database_;
  const std::unique_ptr<State> state_;
};

}  // namespace holdfast::snapshot
