#include "engine/execution/memory/cold_dropper.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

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
constexpr size_t kKeysPerDropBatch = 4096;
constexpr size_t kMostBatchNameBytes = size_t{1} << 20;

uint64_t BytesOfPartlyCold(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).payload_bytes;
  return entry.AllocatedBytes() + memtable::ColdBytes(entry.object()->pages) +
         memtable::ColdBytes(entry.object()->second);
}

// Hash tags can put many keys into one shard. The first shards of a walk then say little about the
// others.
bool KeysAreSpreadEvenly(keyspace::Keyspace& keyspace) {
  constexpr uint64_t kToleratedKeys = 64;
  keyspace::LockedShards locks(keyspace);
  uint64_t sum = 0;
  uint64_t most = 0;
  for (keyspace::Shard& shard : keyspace.shards()) {
    locks.With(shard, [&](const keyspace::Shard& locked) {
      sum += locked.cold_keys;
      most = std::max(most, locked.cold_keys);
    });
  }
  return most <= 2 * sum / keyspace.shards().size() + kToleratedKeys;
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

ColdDropper::ColdDropper(Execution& execution, Progress progress)
    : keyspace_(execution.core().keyspace()),
      tier_(*execution.cold_tier()),
      progress_(std::move(progress)),
      random_(execution.core().random().NextRandom()),
      writer_(execution) {}

bool ColdDropper::MayHaveCandidates(Core& core) {
  const bool needs_ttl = core.eviction_rules().Get().policy.expiring_only;
  keyspace::Keyspace& keyspace = core.keyspace();
  for (keyspace::Shard& shard : keyspace.shards()) {
    for (int database = 0; database < keyspace.databases(); ++database) {
      if (HasDroppableKey(keyspace, shard, database, needs_ttl)) return true;
    }
  }
  return false;
}

// One pass is normally enough, because the keys that it has seen are a random sample of all keys.
// Otherwise the threshold has to be known before the first key is deleted.
Status ColdDropper::Drop(double share, uint64_t live_bytes) {
  constexpr uint64_t kLargestPartOfKey = 8;
  HF_CHECK(share > 0 && share <= 1 && share_ == 0);
  share_ = share;
  // A sparse bitmap is counted before compression, and can be far larger than the whole tier.
  most_key_bytes_ = live_bytes / kLargestPartOfKey + 1;
  if (!MayHaveCandidates(writer_.thread.core) || !AwaitPermission()) return {};
  policy_ = writer_.thread.batch.rules().policy;
  rule_ = writer_.thread.batch.access_rule();
  now_ms_ = writer_.thread.batch.now_ms();
  writer_.thread.EndTurn();
  static_cast<void>(tier_.live_tier().Flush());  // The rows of the spill log are not compressed.
  if (KeysAreSpreadEvenly(keyspace_)) {
    HF_TRY_STATUS(Walk({.counts = true, .deletes = true}));
    const bool is_complete = pass_.counts;
    if (has_given_up_ ||
        (is_complete && (outcome().is_enough || deleted_bytes_ >= counts_.candidates.bytes())))
      return {};
  }
  HF_TRY_STATUS(Walk({.counts = true}));
  return Walk({.deletes = true});
}

double ColdDropper::GoalBytes() const {
  return share_ * static_cast<double>(counts_.bytes + counts_.missing_bytes);
}

ColdDropper::Outcome ColdDropper::outcome() const {
  constexpr double kShareThatIsEnough = 0.875;
  if (deleted_keys_ == 0) return {};
  const auto deleted = static_cast<double>(deleted_bytes_);
  const auto bytes = static_cast<double>(counts_.bytes + counts_.missing_bytes);
  const auto keys = static_cast<double>(counts_.keys + counts_.missing_keys);
  return {.is_enough = has_given_up_ || deleted >= kShareThatIsEnough * GoalBytes(),
          .keys = deleted_keys_,
          .share = std::min(deleted / bytes, 1.0) * counts_.share_of_shards,
          .relative_size = deleted / static_cast<double>(deleted_keys_) / (bytes / keys)};
}

Status ColdDropper::Walk(Pass pass) {
  pass_ = pass;
  quota_bytes_ = 0;
  if (pass.counts) counts_ = {.missing_keys = deleted_keys_, .missing_bytes = deleted_bytes_};
  // A pass that ends early would otherwise always take its keys from the same shards.
  const std::span<keyspace::Shard> shards = keyspace_.shards();
  const size_t first = random_.Below(shards.size());
  for (size_t done = 0; done < shards.size() && IsWalking(); ++done) {
    keyspace::Shard& shard = shards[(first + done) % shards.size()];
    if (pass.counts)
      counts_.share_of_shards = static_cast<double>(done + 1) / static_cast<double>(shards.size());
    for (int database = 0; database < keyspace_.databases(); ++database) {
      HF_TRY_STATUS(WalkRows(shard, database));
      HF_TRY_STATUS(WalkMemory(shard, database));
    }
  }
  HF_TRY_STATUS(progress_(deleted_keys_));
  DeleteFromBatch();
  return {};
}

// Where the names of damaged keys are lost, a list fails after it has shown the other rows.
Status ColdDropper::WalkRows(keyspace::Shard& shard, int database) {
  keyspace::LockedShards locks(keyspace_);
  locks.LockOne(shard);
  const keyspace::SpaceId space = keyspace_.space(database);
  const memtable::Table* table = shard.table(database);
  if (shard.residency->cold(database).keys == 0 && (table == nullptr || table->size() == 0))
    return {};
  locks.Release();
  const memtable::KeyOrder width = memtable::kOrderEnd / keyspace_.shards().size();
  const memtable::KeyOrder end = width * (shard.index + 1);
  std::vector<Candidate> rows;
  memtable::KeyOrder after_rows = 0;
  const auto take = [&](const auto& key, const auto& header, uint64_t disk_bytes) {
    after_rows = key.order + 1;
    rows.push_back({space, std::string(key.name), header.expiry_ms, disk_bytes});
  };
  for (memtable::KeyOrder next = end - width; next < end && IsWalking(); rows.clear()) {
    const auto listed = tier_.live_tier().ListSizes(space, next, end, kKeysPerDropStep, take);
    if (!listed) tier_.repair().NoteFailure(listed.error());
    next = listed.value_or(rows.empty() ? end : after_rows);
    locks.LockOne(shard);
    const int current = keyspace_.DatabaseOf(space);
    if (current < 0) return {};
    table = shard.table(current);
    for (Candidate& row : rows) {
      const memtable::KeyRef ref = memtable::MakeKeyRef(keyspace_.seed(), row.name);
      const memtable::Entry* entry = table != nullptr ? table->Find(ref) : nullptr;
      if (entry == nullptr ||
          !(entry->Has(memtable::kTombstone) || KeyRemover::IsPartlyCold(*entry)))
        Consider(shard, std::move(row), ref.order(), entry);
    }
    locks.Release();
    HF_TRY_STATUS(EndStep(rows.size()));
  }
  return {};
}

// A partly cold key is taken from memory, because it may have been renamed since it was written.
Status ColdDropper::WalkMemory(keyspace::Shard& shard, int database) {
  for (memtable::KeyOrder next = 0; next < memtable::kOrderEnd && IsWalking();) {
    keyspace::LockedShards locks(keyspace_);
    locks.LockOne(shard);
    const keyspace::ColdCount& cold = shard.residency->cold(database);
    if (cold.partial + cold.references == 0) break;
    next = shard.table(database)->Scan(next, kKeysPerDropStep, [&](const memtable::Entry& entry) {
      if (!KeyRemover::IsPartlyCold(entry)) return;
      Consider(shard,
               {keyspace_.space(database), std::string(entry.key()), entry.expiry_ms(),
                BytesOfPartlyCold(entry)},
               entry.order(), &entry);
    });
    locks.Release();
    HF_TRY_STATUS(EndStep(kKeysPerDropStep));
  }
  return {};
}

// The entry is null if the key is wholly cold.
void ColdDropper::Consider(const keyspace::Shard& shard, Candidate key, memtable::KeyOrder order,
                           const memtable::Entry* entry) {
  HF_DCHECK(shard.lock.Held());
  key.bytes = std::min(key.bytes, most_key_bytes_);
  if (pass_.counts) {
    ++counts_.keys;
    counts_.bytes += key.bytes;
    counts_.largest_key_bytes = std::max(counts_.largest_key_bytes, key.bytes);
  }
  if ((entry != nullptr && !KeyRemover::IsPartlyCold(*entry)) ||
      (policy_.expiring_only && key.expiry_ms == memtable::kNoExpiry) ||
      shard.state != keyspace::ShardState::kServed)
    return;
  key.worth = WorthOf(key, order, entry);
  if (pass_.counts) counts_.candidates.Add(key.worth, key.bytes);
  if (!pass_.deletes) return;
  key.tie_breaker = random_.Next();
  batch_name_bytes_ += key.name.size();
  batch_.push_back(std::move(key));
}

double ColdDropper::WorthOf(const Candidate& key, memtable::KeyOrder order,
                            const memtable::Entry* entry) const {
  if (key.expiry_ms != memtable::kNoExpiry && key.expiry_ms <= now_ms_) return 0;
  if (policy_.rank == eviction::Rank::kRandom) return 1;
  if (policy_.rank == eviction::Rank::kTtl) return static_cast<double>(key.expiry_ms - now_ms_);
  const eviction::UseHistory& history = keyspace_.use_history();
  if (entry != nullptr) return history.ScoreOfEntry(entry->eviction_state(), rule_);
  const double score = history.ScoreOf({key.space, order}, rule_);
  if (rule_.use != eviction::StateUse::kQueueBits) return score;
  // The key's hash blurs its size by an eighth, so that a slightly longer prefix dooms no group.
  const double blur = 1 + static_cast<double>(order % 1024) / 8192;
  return score / (static_cast<double>(key.bytes) * blur);
}

// A key that is a large part of all that was counted distorts the threshold, so it ends a pass that
// has not seen all keys yet.
Status ColdDropper::EndStep(size_t keys) {
  constexpr uint64_t kDistortingPart = 4;
  keys_since_progress_ += keys;
  const bool is_full =
      batch_.size() >= kKeysPerDropBatch || batch_name_bytes_ >= kMostBatchNameBytes;
  if (!is_full && keys_since_progress_ < kKeysPerDropBatch) return {};
  keys_since_progress_ = 0;
  HF_TRY_STATUS(progress_(deleted_keys_));
  if (!is_full) return {};
  if (pass_.counts && counts_.largest_key_bytes > counts_.bytes / kDistortingPart) {
    pass_ = {};
    batch_.clear();
  }
  DeleteFromBatch();
  return {};
}

// The threshold says how many of the batch's bytes go, and the exact worths say which.
void ColdDropper::DeleteFromBatch() {
  constexpr size_t kDeletionsPerTurn = 32;
  const double goal_bytes = GoalBytes();
  const auto threshold =
      counts_.candidates.ThresholdFor(goal_bytes - static_cast<double>(counts_.missing_bytes));
  std::erase_if(batch_, [&](const Candidate& key) { return threshold.ShareOf(key.worth) == 0; });
  for (const Candidate& key : batch_)
    quota_bytes_ += threshold.ShareOf(key.worth) * static_cast<double>(key.bytes);
  std::ranges::sort(batch_, {},
                    [](const Candidate& key) { return std::pair(key.worth, key.tie_breaker); });
  size_t attempts = 0;
  for (const Candidate& key : batch_) {
    if (quota_bytes_ <= 0 || static_cast<double>(deleted_bytes_) >= goal_bytes) break;
    if (attempts++ % kDeletionsPerTurn == 0 || !writer_.remover.MayDrop()) {
      writer_.thread.EndTurn();
      if (!AwaitPermission()) break;
    }
    if (!writer_.remover.DropCold(key.space, key.name)) continue;
    quota_bytes_ -= static_cast<double>(key.bytes);
    deleted_bytes_ += key.bytes;
    ++deleted_keys_;
  }
  writer_.thread.EndTurn();
  batch_.clear();
  batch_name_bytes_ = 0;
  // A deleted collection holds its pieces on disk until its memory has been freed.
  keyspace_.FreeDiscarded();
}

// Begins a turn in which keys may be deleted. A pause or the log may forbid that for a while, and a
// full volume admits deletions only once a second. All waits together are limited, because only the
// compaction that follows frees any space.
bool ColdDropper::AwaitPermission() {
  constexpr int kMostPauses = 1000;
  constexpr std::chrono::milliseconds kPause{5};
  while (!has_given_up_) {
    writer_.thread.BeginTurn();
    if (writer_.remover.MayDrop()) return true;
    has_given_up_ = !writer_.thread.role.TryLead() || ++pauses_ > kMostPauses;
    writer_.thread.EndTurn();
    std::this_thread::sleep_for(kPause);
  }
  return false;
}

}  // namespace holdfast
