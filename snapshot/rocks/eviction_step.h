// The tier's part of one step in which a full cache evicts keys and frees their space. The step
// takes the oldest piece tables and lists the keys of their separate strings. The caller deletes
// some of these keys. The step then frees their strings, and rewrites the tables without them.
//
// There is one object at a time, and no PiecewiseCompaction beside it. One thread uses it, and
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
    uint64_t bytes = 0;       // It is 0 if no table has strings.
    uint64_t dead_bytes = 0;  // No row names these.
    std::vector<Key> keys = {};
  };

  // Returns the size of the piece tables that have separate strings. Any thread may call it.
  static uint64_t StringBytesOf(const LiveTier& tier);
  // Returns the size of the piece tables that were replaced after the last checkpoint linked them.
  static uint64_t ReplacedBytesOf(const LiveTier& tier);

  explicit EvictionStep(LiveTier& tier);
  ~EvictionStep();
  EvictionStep(const EvictionStep&) = delete;
  EvictionStep& operator=(const EvictionStep&) = delete;

  bool IsSeparateString(uint64_t value_id) const;
  // The caller has deleted a key whose value lies in its row.
  void NoteDeletedRow();
  // Runs one job that frees space or merges tables without any deletion. It returns false if no
  // such job is worthwhile.
  Result<bool> CleanWithoutDeleting();
  // Chooses the tables, and moves them to the end of the queue. Keys that cannot be read are left
  // out. Call it once, before the next two.
  Tables TakeOldest();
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
