// Records which clients have read a key since its last change, for client-side caching (CLIENT
// TRACKING). Each shard has one table, under its lock. Clients are stored by ID and dropped when
// the key changes, so a client that has disconnected by then costs only its entry.
//
// As in Redis, a name stands for the keys of that name in all databases.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/keyspace/interest.h"
#include "eviction/memory_budget.h"
#include "holdfast/text.h"

namespace holdfast::keyspace {

// Of the tables of all shards, for INFO and tracking-table-max-keys. Any thread.
struct TrackingTotals {
  std::atomic<uint64_t> keys{0};
  std::atomic<uint64_t> readers{0};  // a client counts once for each key
  std::atomic<uint64_t> bytes{0};
  eviction::MemoryBudget* budget = nullptr;  // The bytes count in it.

  // Whether keys must be forgotten. `most_keys` is tracking-table-max-keys, or 0 for no limit. The
  // tables cannot be evicted, so they also get only a part of the memory limit.
  bool Overfull(int64_t most_keys) const;
};

class TrackingTable {
 public:
  using Readers = std::unordered_map<std::string, std::vector<uint64_t>, TextHash, std::equal_to<>>;

  explicit TrackingTable(Interest& interest) : interest_(interest) {}
  void CountIn(TrackingTotals& totals) { totals_ = &totals; }

  void Add(std::string_view key, uint64_t client);
  // Who has read the key, in order of id; none is remembered any more.
  std::vector<uint64_t> Take(std::string_view key);
  // The same of all keys. To free what is returned can take long.
  Readers TakeAll();
  // One that is remembered, picked by a random number; empty: there is none.
  std::string PickKey(uint64_t random) const;
  size_t keys() const { return readers_.size(); }

 private:
  void Count(int64_t keys, int64_t readers, int64_t bytes);
  int64_t BucketBytes() const;

  Interest& interest_;
  TrackingTotals* totals_ = nullptr;
  Readers readers_;
  int64_t all_readers_ = 0;
  int64_t bytes_ = 0;
};

}  // namespace holdfast::keyspace
