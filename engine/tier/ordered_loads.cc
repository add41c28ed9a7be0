#include "engine/tier/ordered_loads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/core/core.h"
#include "engine/keyspace/key_installer.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/tier/cold_tier.h"
#include "eviction/access_rule.h"
#include "holdfast/check.h"

namespace holdfast {

using keyspace::ColdAddress;
using keyspace::ColdValue;
using keyspace::Keyspace;
using keyspace::Shard;
using keyspace::SpaceId;
using memtable::KeyOrder;
using snapshot::HotKey;

namespace {

// Under one lock, a few tens of microseconds.
constexpr size_t kKeysPerLock = 32;
constexpr size_t kBytesPerLock = size_t{256} << 10;
// A search costs as much as so many steps from row to row.
constexpr uint64_t kStepsOfSearch = 24;
// Of an entry and its place in the table, besides name and value.
constexpr uint64_t kLoadedEntryBytes = 48;

bool SpaceWasFlushed(const Keyspace& keyspace, Shard& shard, SpaceId space) {
  shard.lock.Lock();
  const bool flushed = keyspace.DatabaseOf(space) < 0;
  shard.lock.Unlock();
  return flushed;
}

}  // namespace

// What was read and is not in memory yet.
class OrderedLoads::Batch {
 public:
  Batch(Core& core, const Options& options, std::vector<Shard*> shards, SpaceId space,
        Loaded& loaded)
      : core_(core), options_(options), shards_(std::move(shards)), space_(space), loaded_(loaded) {
    for (Shard* shard : shards_) keyspace::KeyInstaller::OpenWatch(*shard);
  }
  ~Batch() {
    for (Shard* shard : shards_) keyspace::KeyInstaller::CloseWatch(*shard);
  }
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;

  // False: there is no room.
  bool Take(const ColdAddress& address, ColdValue value, const HotKey& listed) {
    bytes_ += value.Bytes();
    keys_.push_back({.name = std::string(address.name),
                     .order = address.order,
                     .rank = listed.rank,
                     .bytes = std::string(value.bytes),
                     .value = std::move(value),
                     .saved = options_.saved});
    if (auto& saved = keys_.back().saved) saved->state = listed.state;
    return (keys_.size() < kKeysPerLock && bytes_ < kBytesPerLock) || Install();
  }
  // What is left. False: there was no room for all.
  Result<bool> End(const Status& read) {
    if (!read) return std::unexpected(read.error());
    return !full_ && Install();
  }

 private:
  bool Install() {
    uint64_t memory_bytes = bytes_;
    for (keyspace::WarmKey& warm : keys_) {
      warm.value.bytes = warm.bytes;
      memory_bytes += kLoadedEntryBytes + warm.name.size();
    }
    const eviction::MemoryBudget& budget = core_.keyspace().budget();
    full_ = options_.overfills ? IsOverfull(budget)
                               : budget.limited() && budget.used() + memory_bytes > budget.low();
    if (full_) return false;
    const EvictionRules rules = core_.eviction_rules().Get();
    const UnixMs now_ms = core_.clock().NowMs();
    const auto rule = eviction::AccessRule::At(now_ms, rules.use, rules.tuning);
    Keyspace& keyspace = core_.keyspace();
    for (auto first = keys_.begin(); first != keys_.end();) {
      Shard& shard = keyspace.ShardAt(first->order);
      const auto end = std::find_if(first, keys_.end(), [&](const keyspace::WarmKey& warm) {
        return &keyspace.ShardAt(warm.order) != &shard;
      });
      loaded_.keys +=
          keyspace::KeyInstaller(keyspace).InstallWarm(shard, space_, {first, end}, rule, now_ms);
      first = end;
    }
    loaded_.value_bytes += std::exchange(bytes_, 0);
    loaded_.memory_bytes += memory_bytes;
    keys_.clear();
    return true;
  }

  Core& core_;
  const Options& options_;
  const std::vector<Shard*> shards_;
  SpaceId space_;
  Loaded& loaded_;
  std::vector<keyspace::WarmKey> keys_;
  uint64_t bytes_ = 0;  // of their values
  bool full_ = false;
};

KeyOrder OrderedLoads::OrdersOfShard() const {
  return memtable::kOrderEnd / core_.keyspace().shards().size();
}

uint64_t OrderedLoads::Rows(Shard& shard, SpaceId space) {
  uint64_t rows = 0;
  shard.lock.Lock();
  if (const int database = core_.keyspace().DatabaseOf(space); database >= 0) {
    const keyspace::ColdCount& count = shard.residency->cold(database);
    rows = count.keys + count.clean;
  }
  shard.lock.Unlock();
  return rows;
}

Result<bool> OrderedLoads::Load(SpaceId space, std::span<const HotKey> keys, Loaded& loaded) {
  HF_CHECK(!keys.empty());
  Shard& shard = core_.keyspace().ShardAt(keys.front().order);
  // A hot list may name a flushed space. The tier may still have its rows, but it cannot decode
  // them without their dictionaries, and would take that for damage.
  if (SpaceWasFlushed(core_.keyspace(), shard, space)) return true;
  std::vector<KeyOrder> orders;
  orders.reserve(keys.size());
  std::vector<Shard*> shards = {&shard};
  for (const HotKey& key : keys) {
    orders.push_back(key.order);
    if (Shard* own = &core_.keyspace().ShardAt(key.order); own != shards.back())
      shards.push_back(own);
  }
  // How far apart two keys may be for the rows between them to be passed.
  const uint64_t rows = std::max(Rows(shard, space), kStepsOfSearch);
  const KeyOrder near = OrdersOfShard() / rows * kStepsOfSearch;
  Batch batch(core_, options_, std::move(shards), space, loaded);
  const auto take = [&](const ColdAddress& address, ColdValue value) {
    const auto key = std::ranges::lower_bound(keys, address.order, {}, &HotKey::order);
    HF_CHECK(key != keys.end() && key->order == address.order);
    return batch.Take(address, std::move(value), *key);
  };
  const Status read = tier_.ReadOrders(space, orders, near, longest_value_, take);
  return batch.End(read);
}

Result<bool> OrderedLoads::LoadAll(Shard& shard, SpaceId space, Loaded& loaded) {
  const KeyOrder from = shard.index * OrdersOfShard();
  Batch batch(core_, options_, {&shard}, space, loaded);
  const Status read = tier_.ReadRange(space, from, from + OrdersOfShard(), longest_value_,
                                      [&](const ColdAddress& address, ColdValue value) {
                                        return batch.Take(address, std::move(value), {});
                                      });
  return batch.End(read);
}

}  // namespace holdfast
