// Loads many cold keys at a time in the tier's key order, which costs a fraction of reading them
// one by one. The warm-up uses it, and so does a replay that is about to need the keys.
//
// A key that is in memory, or has been since the read began, is left unchanged
// (engine/keyspace/key_installer.h). Keys are loaded only if they fit below the mark at which
// eviction stops. The others are read individually when they are needed.
//
// Any thread that holds no lock may call it, but only one at a time for each shard.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/saved_policy.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/hot_list.h"

namespace holdfast {

class ColdTier;
class Core;

class OrderedLoads {
 public:
  struct Loaded {
    uint64_t keys = 0;
    uint64_t value_bytes = 0;
    uint64_t memory_bytes = 0;  // about, with names and entries
  };

  struct Options {
    // If the keys come from a use record, this says how and when their states were saved.
    std::optional<keyspace::SavedState> saved = std::nullopt;
    // Keys are loaded until IsOverfull, so that they make eviction run.
    bool overfills = false;
  };
  // Writers wait at a lower mark, so they cannot keep memory this full.
  static bool IsOverfull(const eviction::MemoryBudget& budget) {
    return budget.limited() && budget.used() > budget.limit() + budget.limit() / 128;
  }

  // Values over `longest_value` bytes wait until somebody needs them.
  OrderedLoads(Core& core, ColdTier& tier, uint64_t longest_value)
      : core_(core), tier_(tier), longest_value_(longest_value) {}
  OrderedLoads(Core& core, ColdTier& tier, uint64_t longest_value, const Options& options)
      : core_(core), tier_(tier), longest_value_(longest_value), options_(options) {}
  const Options& options() const { return options_; }

  // The keys ascend, and may belong to several shards. It adds what came to `loaded`, after an
  // error too, and returns false if there was no room for all.
  Result<bool> Load(keyspace::SpaceId space, std::span<const snapshot::HotKey> keys,
                    Loaded& loaded);
  // All that the shard has of the space.
  Result<bool> LoadAll(keyspace::Shard& shard, keyspace::SpaceId space, Loaded& loaded);
  // How many of it the tier has, those in memory too.
  uint64_t Rows(keyspace::Shard& shard, keyspace::SpaceId space);

 private:
  class Batch;
  memtable::KeyOrder OrdersOfShard() const;

  Core& core_;
  ColdTier& tier_;
  const uint64_t longest_value_;
  Options options_;
};

}  // namespace holdfast
