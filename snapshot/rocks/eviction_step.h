// The tier's part of one step in which a full cache evicts keys and frees their space. The step
// takes the oldest piece tables and lists the keys of their separate strings. The caller deletes
// some of these keys. The step then frees their strings, and rewrites the tables without them.
//
// There is one object at a time, and no RangeCleaner::Pass beside it. One thread uses it, and
// holds no lock. Errors are those of LiveTier, and the tier keeps its contents after one.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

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
    uint64_t bytes = 0;  // Its string takes so much on disk.
  };
  struct Tables {
    uint64_t bytes = 0;         // It is 0 if no table has strings.
    uint64_t dead_bytes = 0;    // No row names these.
    bool have_expired = false;  // They were taken because most of their keys have expired.
    std::vector<Key> keys = {};
  };

  // These four need no step, and any thread may call them. The first returns the size of the
  // pieces and strings that the sweeps have found to be dead.
  static uint64_t KnownDeadBytes(const LiveTier& tier);
  // The pages of large values take so much, also in tables that they share with separate strings.
  static uint64_t PageBytes(const LiveTier& tier);
  static bool IsSeparateString(const LiveTier& tier, uint64_t value_id);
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
  // out. Call it once, before the next two. The tables return to the front of the queue when most
  // of their keys have expired.
  Tables TakeOldest(UnixMs now_ms);
  // Frees the strings of the deleted keys, and those that were dead before. The deletions must have
  // landed. It fails with kBusy while a snapshot links the tables, and can then be repeated.
  Status FreeStrings(std::span<const uint64_t> deleted_ids, const LiveTier::IsHeld& is_referenced);
  // Rewrites the tables if at least an eighth of their bytes is dead, and returns those bytes or 0.
  Result<uint64_t> Rewrite();

 private:
  struct State;

  TierDatabase& database_;
  const std::unique_ptr<State> state_;
};

}  // namespace holdfast::snapshot
