// Deletes cold keys for `max-disk-policy drop-coldest`, each with a DEL in the log.
//
// Every key has a worth, which follows from `maxmemory-policy` and the UseHistory. The dropper
// walks through the shards, counts the bytes by their worth, and deletes the keys below a
// threshold. Keys that are wholly in memory stay, and so do keys without a TTL under a volatile
// policy. resources.md, "Choosing the keys to delete", has the rules.
//
// An object serves one call of Drop, on a thread that holds no lock. It reads the tier. If a row
// cannot be read, it skips the rest of that shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "engine/execution/memory/background_writer.h"
#include "engine/keyspace/cold_store.h"
#include "eviction/worth_histogram.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

namespace holdfast {

class ColdTier;
class Core;

class ColdDropper {
 public:
  // It is called regularly with the number of keys that were deleted so far. An error ends Drop.
  using Progress = std::function<Status(uint64_t deleted_keys)>;
  struct Outcome {
    // This is false if too few keys may be deleted, or if the log has accepted no deletion.
    bool is_enough = false;
    uint64_t keys = 0;
    double share = 0;          // This share of the bytes was deleted.
    double relative_size = 1;  // The deleted keys were so many times as large as the average key.
  };

  ColdDropper(Execution& execution, Progress progress);

  // Whether the store may have keys that Drop can delete. It does not read the tier.
  static bool MayHaveCandidates(Core& core);
  // Deletes the keys of the lowest worth that make up this share of the data, which takes about
  // `live_bytes` on disk.
  Status Drop(double share, uint64_t live_bytes);
  // It is also valid after an error.
  Outcome outcome() const;

 private:
  struct Candidate {
    keyspace::SpaceId space = 0;
    std::string name;
    UnixMs expiry_ms = memtable::kNoExpiry;
    uint64_t bytes = 0;  // The key takes about so much on disk.
    double worth = 0;
    uint64_t tie_breaker = 0;
  };
  struct Pass {
    bool counts = false;
    bool deletes = false;
  };
  // What the last pass that counts has found. Keys that an earlier pass has deleted are missing.
  struct Counts {
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t largest_key_bytes = 0;
    uint64_t missing_keys = 0;
    uint64_t missing_bytes = 0;
    double share_of_shards = 0;  // It is below 1 until the pass has ended.
    eviction::WorthHistogram candidates = {};
  };

  Status Walk(Pass pass);
  Status WalkRows(keyspace::Shard& shard, int database);
  Status WalkMemory(keyspace::Shard& shard, int database);
  void Consider(const keyspace::Shard& shard, Candidate key, memtable::KeyOrder order,
                const memtable::Entry* entry);
  double WorthOf(const Candidate& key, memtable::KeyOrder order,
                 const memtable::Entry* entry) const;
  Status EndStep(size_t keys);
  bool IsWalking() const { return !has_given_up_ && (pass_.counts || pass_.deletes); }
  void DeleteFromBatch();
  bool AwaitPermission();
  double GoalBytes() const;

  keyspace::Keyspace& keyspace_;
  ColdTier& tier_;
  const Progress progress_;
  SeededRandom random_;
  BackgroundWriter writer_;
  // Worths have to be comparable, so these stay as they were when Drop began.
  eviction::Policy policy_;
  eviction::AccessRule rule_;
  UnixMs now_ms_ = 0;
  double share_ = 0;
  uint64_t most_key_bytes_ = 0;

  Pass pass_;
  Counts counts_;
  std::vector<Candidate> batch_;
  size_t batch_name_bytes_ = 0;
  size_t keys_since_progress_ = 0;
  double quota_bytes_ = 0;  // So much of what the pass has seen is still to be deleted.
  uint64_t deleted_keys_ = 0;
  uint64_t deleted_bytes_ = 0;
  int pauses_ = 0;
  bool has_given_up_ = false;
};

}  // namespace holdfast
