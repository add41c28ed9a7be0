#include "engine/persistence/replay/replay_ahead.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {
namespace {

using keyspace::KeyHandle;

// With fewer there is nothing to be gained by their order.
constexpr size_t kLeastKeys = 64;
// If one in so many of a shard's keys is wanted, all come: the next stretch of the log wants
// others.
constexpr uint64_t kPartWorthAll = 8;
// A search by order reads a block of each sorted run. So if fewer than one in so many keys are
// wanted, they are left to the ColdPrefetcher, which looks them up by their names.
constexpr uint64_t kPartWorthSearching = 24;
constexpr size_t kKeysOfOneSearch = 256;
// A longer value may be stored separately, and then costs a read of its own. It is left to the
// ColdPrefetcher too, which reads only what a command needs.
constexpr uint64_t kLongestValue = (uint64_t{4} << 10) - 1;

auto PlaceOf(const KeyHandle& key) { return std::tuple(key.database, key.ref.order()); }

}  // namespace

ReplayAhead::ReplayAhead(Execution& execution) : core_(execution.core()) {
  if (ColdTier* tier = execution.cold_tier()) loads_.emplace(core_, *tier, kLongestValue);
}

void ReplayAhead::Load(const std::deque<ReplayShare>& shares) {
  if (!loads_ || !LookForCold()) return;
  wanted_.clear();
  searched_.clear();
  for (const ReplayShare& share : shares) Collect(share);
  if (wanted_.size() < kLeastKeys) return;
  std::ranges::sort(wanted_, {}, PlaceOf);
  const auto doubled = std::ranges::unique(wanted_, {}, PlaceOf);
  wanted_.erase(doubled.begin(), doubled.end());
  for (size_t first = 0, end = 0; first < wanted_.size(); first = end) {
    const auto same = [&](const KeyHandle& key) {
      return key.shard == wanted_[first].shard && key.database == wanted_[first].database;
    };
    while (end < wanted_.size() && same(wanted_[end])) ++end;
    if (!LoadOfShard(first, end)) return;
    const bool ends_database =
        end == wanted_.size() || wanted_[end].database != wanted_[first].database;
    if ((ends_database || searched_.size() >= kKeysOfOneSearch) && !Search(wanted_[first].database))
      return;
  }
}

bool ReplayAhead::LookForCold() {
  cold_.clear();
  for (keyspace::Shard& shard : core_.keyspace().shards()) {
    shard.lock.Lock();
    cold_.push_back(shard.cold_keys != 0);
    shard.lock.Unlock();
  }
  return std::ranges::find(cold_, true) != cold_.end();
}

// What a row says of SET and its kin holds without options, and they are logged without any.
void ReplayAhead::Collect(const ReplayShare& share) {
  for (const ReplayItem& item : share.items) {
    const commands::CommandEntry& entry = *item.command.entry;
    const KeyHandle& key = item.command.key;
    if (!entry.one_key || !cold_[key.shard->index]) continue;
    if (entry.spec->keys[0].need == keyspace::Need::kNothing) continue;
    wanted_.push_back(key);
    wanted_.back().database = item.database;
  }
}

// False: there is no room for more, or the tier cannot be read. Who needs a key will say so.
bool ReplayAhead::LoadOfShard(size_t first, size_t end) {
  keyspace::Shard& shard = *wanted_[first].shard;
  const int database = wanted_[first].database;
  std::vector<snapshot::HotKey> cold;
  shard.lock.Lock();
  const memtable::Table* table = shard.table(database);
  for (const KeyHandle& key : std::span(wanted_).subspan(first, end - first)) {
    if (table == nullptr || table->Find(key.ref) == nullptr)
      cold.push_back({.order = key.ref.order(), .rank = 0});
  }
  shard.lock.Unlock();
  if (cold.empty()) return true;
  const keyspace::SpaceId space = core_.keyspace().space(database);
  OrderedLoads::Loaded loaded;
  const uint64_t rows = loads_->Rows(shard, space);
  if (cold.size() * kPartWorthSearching < rows) return true;
  if (cold.size() * kPartWorthAll >= rows)
    return loads_->LoadAll(shard, space, loaded).value_or(false);
  searched_.insert(searched_.end(), cold.begin(), cold.end());
  return true;
}

// The keys of several shards are searched together, because each search waits for the disk.
bool ReplayAhead::Search(int database) {
  const std::vector<snapshot::HotKey> keys = std::exchange(searched_, {});
  OrderedLoads::Loaded loaded;
  return keys.empty() ||
         loads_->Load(core_.keyspace().space(database), keys, loaded).value_or(false);
}

}  // namespace holdfast
