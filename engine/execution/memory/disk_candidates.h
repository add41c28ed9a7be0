// Lists the keys that `max-disk-policy drop-coldest` may delete, and deletes the chosen ones, each
// with a DEL in the log.
//
// Every key has a worth, which follows from `maxmemory-policy` and the UseHistory. Keys that are
// wholly in memory may not be deleted, and neither may keys without a TTL under a volatile policy.
// resources.md, "Choosing the keys to delete", has the rules.
//
// An object serves one choice of keys, on a thread that holds no lock. It reads the tier. If a row
// cannot be read, it skips the rest of that list.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "engine/execution/memory/background_writer.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/load.h"
#include "holdfast/result.h"

namespace holdfast {

class ColdTier;
class Core;

class DiskCandidates {
 public:
  struct Key {
    keyspace::SpaceId space = 0;
    std::string name;
    UnixMs expiry_ms = memtable::kNoExpiry;
    uint64_t bytes = 0;                          // The key takes about so much on disk.
    uint64_t value_id = 0;                       // It is 0 if the row holds the whole value.
    std::optional<double> worth = std::nullopt;  // It is null if the key may not be deleted.

    bool HasExpiredAt(UnixMs now_ms) const {
      return expiry_ms != memtable::kNoExpiry && expiry_ms <= now_ms;
    }
  };
  struct Visitor {
    std::function<void(Key)> take;  // It is called under the lock of the key's shard.
    // It is called without a lock after so many keys. False or an error ends the list.
    std::function<Result<bool>(size_t keys)> go_on;
  };

  explicit DiskCandidates(Execution& execution);

  // Whether the store may have keys that can be deleted. It does not read the tier.
  static bool MayExist(Core& core);
  // Returns false during a pause, on a follower or a replica, and while the log accepts no
  // deletion.
  bool IsPermitted();
  // Fixes the policy and the time, so that worths are comparable. It returns false if no deletion
  // is permitted now, and then nothing else may be called. The data takes about `live_bytes` on
  // disk.
  bool Begin(uint64_t live_bytes);
  // Shows the keys of all databases that take space on disk, and whose orders lie from `from` to
  // before `end`. These orders belong to one shard.
  Status List(memtable::KeyOrder from, memtable::KeyOrder end, const Visitor& visitor);
  // Does so for one database. Returns false if the visitor has ended the list.
  Result<bool> List(int database, memtable::KeyOrder from, memtable::KeyOrder end,
                    const Visitor& visitor);
  // Sets the worth of a key whose row the caller has found.
  void Rank(Key& key);
  // Deletes the keys in their order, as far as they may still be deleted. It calls `note_deleted`
  // after each deletion, and stops if that returns false.
  void Delete(std::span<const Key> keys, const std::function<bool(const Key&)>& note_deleted);
  // The permission to delete has ended.
  bool has_given_up() const { return has_given_up_; }
  eviction::Policy policy() const { return policy_; }
  // This is the mean size of the values in the rows that were listed, before compression.
  double MeanValueBytes() const;
  UnixMs now_ms() const { return now_ms_; }

 private:
  struct Part {
    keyspace::Shard& shard;
    int database = 0;
    memtable::KeyOrder from = 0;
    memtable::KeyOrder end = 0;
  };

  Result<bool> ListRows(const Part& part, const Visitor& visitor);
  Result<bool> ListMemory(const Part& part, const Visitor& visitor);
  bool RankRow(const keyspace::Shard& shard, Key& key, bool ranks_partly_cold) const;
  void SetWorth(const keyspace::Shard& shard, Key& key, memtable::KeyOrder order,
                const memtable::Entry* entry) const;
  double WorthOf(const Key& key, memtable::KeyOrder order, const memtable::Entry* entry) const;
  std::shared_ptr<keyspace::LoadSet> ReadHeaders(std::span<const Key> keys);
  bool DeleteBatch(std::span<const Key> keys, const std::function<bool(const Key&)>& note_deleted);
  bool IsExcluded();
  bool AwaitPermission();

  keyspace::Keyspace& keyspace_;
  ColdTier& tier_;
  BackgroundWriter writer_;
  eviction::Policy policy_;
  eviction::AccessRule rule_;
  UnixMs now_ms_ = 0;
  uint64_t most_key_bytes_ = 0;
  uint64_t listed_rows_ = 0;
  uint64_t listed_value_bytes_ = 0;
  int pauses_ = 0;
  bool has_given_up_ = false;
};

}  // namespace holdfast
