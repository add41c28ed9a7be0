#include "engine/execution/memory/disk_candidates.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <thread>
#include <utility>
#include <vector>

#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/value_reference.h"

namespace holdfast {
namespace {

constexpr size_t kKeysPerDropStep = 256;

uint64_t BytesOfPartlyCold(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).payload_bytes;
  return entry.AllocatedBytes() + memtable::ColdBytes(entry.object()->pages) +
         memtable::ColdBytes(entry.object()->second);
}

uint64_t ValueIdOfPartlyCold(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).value_id;
  const memtable::TreeHold* hold = entry.object()->pages.hold().get();
  return hold != nullptr ? hold->value()->id() : 0;
}

// The counts of a shard do not say whether its partly cold keys are those that have a TTL.
bool HasDroppableKey(keyspace::Keyspace& keyspace, keyspace::Shard& shard, int database,
                     bool needs_ttl) {
  bool found = false;
  for (memtable::KeyOrder next = 0; next < memtable::kOrderEnd && !found;) {
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(shard);
    if (shard.state != keyspace::ShardState::kServed) return false;
    const keyspace::ColdCount& cold = shard.residency->cold(database);
    if ((needs_ttl ? cold.expiring : cold.keys) > 0) return true;
    if (cold.partial + cold.references == 0) return false;
    if (!needs_ttl) return true;
    next = shard.table(database)->Scan(next, kKeysPerDropStep, [&](const memtable::Entry& entry) {
      found = found || (KeyRemover::IsPartlyCold(entry) && entry.Has(memtable::kHasExpiry));
    });
  }
  return found;
}

}  // namespace

DiskCandidates::DiskCandidates(Execution& execution)
    : keyspace_(execution.core().keyspace()), tier_(*execution.cold_tier()), writer_(execution) {}

bool DiskCandidates::MayExist(Core& core) {
  const bool needs_ttl = core.eviction_rules().Get().policy.expiring_only;
  keyspace::Keyspace& keyspace = core.keyspace();
  for (keyspace::Shard& shard : keyspace.shards()) {
    for (int database = 0; database < keyspace.databases(); ++database) {
      if (HasDroppableKey(keyspace, shard, database, needs_ttl)) return true;
    }
  }
  return false;
}

bool DiskCandidates::IsPermitted() {
  writer_.thread.BeginTurn();
  const bool is_permitted = !IsExcluded() && writer_.remover.MayDrop();
  writer_.thread.EndTurn();
  return is_permitted;
}

bool DiskCandidates::Begin(uint64_t live_bytes) {
  constexpr uint64_t kLargestPartOfKey = 8;
  HF_CHECK(most_key_bytes_ == 0);
  // A sparse bitmap is counted before compression, and can be far larger than the whole tier.
  most_key_bytes_ = live_bytes / kLargestPartOfKey + 1;
  if (!AwaitPermission()) return false;
  policy_ = writer_.thread.batch.rules().policy;
  rule_ = writer_.thread.batch.access_rule();
  now_ms_ = writer_.thread.batch.now_ms();
  writer_.thread.EndTurn();
  return true;
}

Status DiskCandidates::List(memtable::KeyOrder from, memtable::KeyOrder end,
                            const Visitor& visitor) {
  for (int database = 0; database < keyspace_.databases(); ++database) {
    if (!HF_TRY(List(database, from, end, visitor))) break;
  }
  return {};
}

Result<bool> DiskCandidates::List(int database, memtable::KeyOrder from, memtable::KeyOrder end,
                                  const Visitor& visitor) {
  const memtable::KeyOrder width = memtable::kOrderEnd / keyspace_.shards().size();
  HF_CHECK(most_key_bytes_ > 0 && from <= end && end <= from - from % width + width);
  const Part part{keyspace_.shards()[from / width], database, from, end};
  if (!HF_TRY(ListRows(part, visitor))) return false;
  return ListMemory(part, visitor);
}

// Where the names of damaged keys are lost, a list fails after it has shown the other rows.
Result<bool> DiskCandidates::ListRows(const Part& part, const Visitor& visitor) {
  const auto& [shard, database, from, end] = part;
  keyspace::LockedShards locks(keyspace_);
  locks.LockOne(shard);
  const keyspace::SpaceId space = keyspace_.space(database);
  const memtable::Table* table = shard.table(database);
  if (shard.residency->cold(database).keys == 0 && (table == nullptr || table->size() == 0))
    return true;
  locks.Release();
  std::vector<Key> rows;
  memtable::KeyOrder after_rows = 0;
  const auto take = [&](const auto& key, const auto& header, uint64_t disk_bytes) {
    after_rows = key.order + 1;
    ++listed_rows_;
    listed_value_bytes_ += header.payload_bytes;
    rows.push_back({space, std::string(key.name), header.expiry_ms, disk_bytes, header.value_id});
  };
  for (memtable::KeyOrder next = from; next < end; rows.clear()) {
    const auto listed = tier_.live_tier().ListSizes(space, next, end, kKeysPerDropStep, take);
    if (!listed) tier_.repair().NoteFailure(listed.error());
    next = listed.value_or(rows.empty() ? end : after_rows);
    locks.LockOne(shard);
    for (Key& row : rows) {
      if (RankRow(shard, row, /*ranks_partly_cold=*/false)) visitor.take(std::move(row));
    }
    locks.Release();
    if (!HF_TRY(visitor.go_on(rows.size()))) return false;
  }
  return true;
}

// A partly cold key is taken from memory, because it may have been renamed since it was written.
Result<bool> DiskCandidates::ListMemory(const Part& part, const Visitor& visitor) {
  keyspace::Shard& shard = part.shard;
  const int database = part.database;
  for (memtable::KeyOrder next = part.from; next < part.end;) {
    keyspace::LockedShards locks(keyspace_);
    locks.LockOne(shard);
    const keyspace::ColdCount& cold = shard.residency->cold(database);
    if (cold.partial + cold.references == 0) break;
    next = shard.table(database)->Scan(next, kKeysPerDropStep, [&](const memtable::Entry& entry) {
      if (!KeyRemover::IsPartlyCold(entry) || entry.order() >= part.end) return;
      Key key{keyspace_.space(database), std::string(entry.key()), entry.expiry_ms(),
              BytesOfPartlyCold(entry), ValueIdOfPartlyCold(entry)};
      SetWorth(shard, key, entry.order(), &entry);
      visitor.take(std::move(key));
    });
    locks.Release();
    if (!HF_TRY(visitor.go_on(kKeysPerDropStep))) return false;
  }
  return true;
}

double DiskCandidates::MeanValueBytes() const {
  return static_cast<double>(listed_value_bytes_) /
         static_cast<double>(std::max<uint64_t>(listed_rows_, 1));
}

void DiskCandidates::Rank(Key& key) {
  HF_CHECK(most_key_bytes_ > 0 && !key.worth);
  keyspace::Shard& shard = *keyspace_.Handle(0, key.name).shard;
  keyspace::LockedShards locks(keyspace_);
  locks.LockOne(shard);
  RankRow(shard, key, /*ranks_partly_cold=*/true);
}

// Returns false if the row does not stand for a key: that was deleted, or ListMemory shows it.
bool DiskCandidates::RankRow(const keyspace::Shard& shard, Key& key, bool ranks_partly_cold) const {
  const int database = keyspace_.DatabaseOf(key.space);
  if (database < 0) return false;
  const memtable::Table* table = shard.table(database);
  const memtable::KeyRef ref = memtable::MakeKeyRef(keyspace_.seed(), key.name);
  const memtable::Entry* entry = table != nullptr ? table->Find(ref) : nullptr;
  if (entry != nullptr && entry->Has(memtable::kTombstone)) return false;
  if (entry != nullptr && KeyRemover::IsPartlyCold(*entry)) {
    if (!ranks_partly_cold) return false;
    key.expiry_ms = entry->expiry_ms();
  }
  SetWorth(shard, key, ref.order(), entry);
  return true;
}

// The entry is null if the key is wholly cold.
void DiskCandidates::SetWorth(const keyspace::Shard& shard, Key& key, memtable::KeyOrder order,
                              const memtable::Entry* entry) const {
  HF_DCHECK(shard.lock.Held());
  key.bytes = std::min(key.bytes, most_key_bytes_);
  if ((entry != nullptr && !KeyRemover::IsPartlyCold(*entry)) ||
      (policy_.expiring_only && key.expiry_ms == memtable::kNoExpiry) ||
      shard.state != keyspace::ShardState::kServed)
    return;
  key.worth = WorthOf(key, order, entry);
}

double DiskCandidates::WorthOf(const Key& key, memtable::KeyOrder order,
                               const memtable::Entry* entry) const {
  if (key.HasExpiredAt(now_ms_)) return 0;
  if (policy_.rank == eviction::Rank::kRandom) return 1;
  if (policy_.rank == eviction::Rank::kTtl) return static_cast<double>(key.expiry_ms - now_ms_);
  const eviction::UseHistory& history = keyspace_.use_history();
  if (entry != nullptr) return history.ScoreOfEntry(entry->eviction_state(), rule_);
  const double score = history.ScoreOf({key.space, order}, rule_);
  if (eviction::IsTimed(rule_.use)) return score;
  // The key's hash blurs its size by an eighth, so that a slightly longer prefix dooms no group.
  const double blur = 1 + static_cast<double>(order % 1024) / 8192;
  const auto bytes = static_cast<double>(key.bytes);
  const uint32_t weight = writer_.thread.batch.rules().tuning.size_weight;
  const bool is_weighted = rule_.use == eviction::StateUse::kAdaptive && weight != 100;
  return score / ((is_weighted ? std::pow(bytes, weight / 100.0) : bytes) * blur);
}

void DiskCandidates::Delete(std::span<const Key> keys,
                            const std::function<bool(const Key&)>& note_deleted) {
  for (bool goes_on = !has_given_up_; goes_on && !keys.empty();) {
    const std::span<const Key> batch = keys.first(std::min(keys.size(), kKeysPerDropStep));
    const std::shared_ptr<keyspace::LoadSet> headers = ReadHeaders(batch);
    goes_on = DeleteBatch(batch, note_deleted);
    writer_.thread.EndTurn();
    headers->Release(keyspace_);
    keys = keys.subspan(batch.size());
  }
  // A deleted collection holds its pieces on disk until its memory has been freed.
  keyspace_.FreeDiscarded();
}

// A deletion needs the current header of its key, and would otherwise read that alone.
std::shared_ptr<keyspace::LoadSet> DiskCandidates::ReadHeaders(std::span<const Key> keys) {
  auto headers = std::make_shared<keyspace::LoadSet>(nullptr);
  for (const Key& key : keys) headers->WantHeaderIn(keyspace_, key.space, key.name);
  tier_.ReadInBackground(*headers);
  return headers;
}

// Returns false if no further key is to be deleted.
bool DiskCandidates::DeleteBatch(std::span<const Key> keys,
                                 const std::function<bool(const Key&)>& note_deleted) {
  constexpr size_t kDeletionsPerCommit = 32;
  for (size_t attempts = 0; const Key& key : keys) {
    HF_CHECK(key.worth.has_value());
    if (attempts++ % kDeletionsPerCommit == 0 || IsExcluded() || !writer_.remover.MayDrop()) {
      writer_.thread.EndTurn();
      if (!AwaitPermission()) return false;
    }
    // A key that was chosen for having expired stays if a client has written it again meanwhile.
    const bool deleted =
        key.HasExpiredAt(now_ms_)
            ? writer_.remover.DeleteExpiredIn(key.space, key.name) == ExpiryResult::kDeleted
            : writer_.remover.DropCold(key.space, key.name);
    if (!deleted) continue;
    if (key.value_id == 0) tier_.NoteDroppedRow(key.bytes);
    if (!note_deleted(key)) return false;
  }
  return true;
}

// A replica that lacked a key would compute wrong values from its primary's next changes to it.
bool DiskCandidates::IsExcluded() {
  ThreadState& thread = writer_.thread;
  return thread.batch.paused() || !thread.role.TryLead() ||
         (thread.core.write_verdict().HasPrimary() &&
          thread.core.config().Bool("replica-ignore-maxmemory"));
}

// Begins a turn in which keys may be deleted. It waits only for the log, because a full volume
// admits deletions once a second. All waits together are limited, because only the merge that
// follows frees any space.
bool DiskCandidates::AwaitPermission() {
  constexpr int kMostPauses = 400;
  constexpr std::chrono::milliseconds kPause{5};
  while (!has_given_up_) {
    writer_.thread.BeginTurn();
    const bool is_excluded = IsExcluded();
    if (!is_excluded && writer_.remover.MayDrop()) return true;
    has_given_up_ = is_excluded || ++pauses_ > kMostPauses;
    writer_.thread.EndTurn();
    if (!has_given_up_) std::this_thread::sleep_for(kPause);
  }
  return false;
}

}  // namespace holdfast
