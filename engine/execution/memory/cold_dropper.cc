#include "engine/execution/memory/cold_dropper.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/keyspace/shard_size.h"
#include "engine/session/clients.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/value_reference.h"

namespace holdfast {
namespace {

constexpr size_t kRowsPerSample = 64;
// So many samples in a row of which nothing could be deleted: what there is is in memory.
constexpr int kFruitless = 64;
// After so many fruitless samples of rows, the next one is taken from memory.
constexpr int kFruitlessRowSamples = 7;
constexpr auto kHeldLogPause = std::chrono::milliseconds(15);

uint64_t ColdBytesOfEntry(const memtable::Entry& entry) {
  if (const CountedBlock* reference = entry.reference())
    return memtable::ReferenceIn(*reference).payload_bytes;
  return memtable::ColdBytes(entry.object()->pages) + memtable::ColdBytes(entry.object()->second);
}

}  // namespace

ColdDropper::ColdDropper(Execution& execution)
    : core_(execution.core()),
      tier_(*execution.cold_tier()),
      random_(core_.random().NextRandom()),
      writer_(execution) {}

// Each database contributes to a sample in proportion to its cold and partly cold keys.
std::vector<ColdDropper::Share> ColdDropper::Shares() {
  keyspace::Keyspace& keyspace = core_.keyspace();
  std::vector<Share> shares;
  size_t all = 0;
  for (int database = 0; database < keyspace.databases(); ++database) {
    keyspace::LockedShards none(keyspace);
    const keyspace::DatabaseSize size = keyspace.SizeOf(none, database);
    const size_t cold = size.cold + size.partial + size.references;
    if (cold > 0) shares.push_back({.space = keyspace.SpaceNow(database), .rows = cold});
    all += cold;
  }
  if (all == 0) return shares;
  const uint64_t keys = keyspace::CountStoredKeys(keyspace);
  average_bytes_ = tier_.live_tier().Layout().bytes / std::max<uint64_t>(keys, 1) + 1;
  for (Share& share : shares) share.rows = (share.rows * kRowsPerSample + all - 1) / all;
  return shares;
}

Status ColdDropper::Sample(std::span<const Share> shares, std::vector<Candidate>& candidates) {
  candidates.clear();
  const memtable::KeyOrder from = random_.Below(memtable::kOrderEnd);
  for (const auto& [space, rows] : shares) {
    size_t taken = 0;
    const auto take = [&](const keyspace::ColdAddress& key, const keyspace::ColdFacts& facts) {
      ++taken;
      candidates.push_back({key.space, std::string(key.name), facts.rank, facts.stored_bytes});
    };
    HF_TRY(tier_.List(space, from, memtable::kOrderEnd, rows, take));
    if (taken < rows) HF_TRY(tier_.List(space, 0, from, rows - taken, take));
  }
  UpdateRanks(candidates);
  return {};
}

// The row of a key that is in memory has the rank from when it was written.
void ColdDropper::UpdateRanks(std::span<Candidate> candidates) {
  keyspace::Keyspace& keyspace = core_.keyspace();
  for (Candidate& candidate : candidates) {
    const keyspace::KeyHandle key = keyspace.Handle(0, candidate.name);
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(*key.shard);
    const int database = keyspace.DatabaseOf(candidate.space);
    const memtable::Table* table = database >= 0 ? key.shard->table(database) : nullptr;
    const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
    if (entry == nullptr || !KeyRemover::IsPartlyCold(*entry)) continue;
    candidate.rank = keyspace.RankOf(*entry);
    candidate.in_memory = true;
  }
}

// The rows seldom show a few partly cold keys among many that are in memory. They never show one
// that was renamed since it was written.
void ColdDropper::SampleMemory(std::vector<Candidate>& candidates) {
  candidates.clear();
  keyspace::Keyspace& keyspace = core_.keyspace();
  const size_t shards = keyspace.shards().size();
  const size_t first = random_.Below(shards);
  for (size_t i = 0; i < shards && candidates.size() < kRowsPerSample; ++i) {
    for (int database = 0; database < keyspace.databases(); ++database)
      SampleTable(keyspace.shards()[(first + i) % shards], database, candidates);
  }
}

void ColdDropper::SampleTable(keyspace::Shard& shard, int database,
                              std::vector<Candidate>& candidates) {
  constexpr size_t kEntriesPerScan = 128;
  keyspace::Keyspace& keyspace = core_.keyspace();
  for (memtable::KeyOrder at = 0; at < memtable::kOrderEnd && candidates.size() < kRowsPerSample;) {
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(shard);
    const keyspace::ColdCount& count = shard.residency->cold(database);
    if (count.partial + count.references == 0 || shard.state != keyspace::ShardState::kServed)
      return;
    at = shard.table(database)->Scan(at, kEntriesPerScan, [&](const memtable::Entry& entry) {
      if (!KeyRemover::IsPartlyCold(entry)) return;
      candidates.push_back({keyspace.space(database), std::string(entry.key()),
                            keyspace.RankOf(entry), ColdBytesOfEntry(entry), true});
    });
  }
}

// A key that is far larger than the average counts as many, or all large keys would go when a part
// of the data has to. Its size is known only before compression, so too few may go in one round.
uint64_t ColdDropper::WeightOf(const Candidate& candidate) const {
  constexpr uint64_t kLeastWeight = 64;
  const uint64_t weight = candidate.bytes / average_bytes_;
  return candidate.bytes > keyspace::Paging::kMostRowBytes && weight >= kLeastWeight ? weight : 1;
}

Result<uint64_t> ColdDropper::Drop(uint64_t keys) {
  const std::vector<Share> shares = Shares();
  std::vector<Candidate> candidates;
  for (int fruitless = 0; credit_ < keys && fruitless < kFruitless;) {
    HF_TRY_STATUS(Sample(shares, candidates));
    if (candidates.empty() || fruitless % (kFruitlessRowSamples + 1) == kFruitlessRowSamples) {
      const bool has_rows = !candidates.empty();
      SampleMemory(candidates);
      if (candidates.empty() && !has_rows) break;
    }
    std::ranges::stable_sort(candidates, {}, [](const Candidate& candidate) {
      return std::pair(candidate.rank, candidate.in_memory);
    });
    // If the colder half is in memory or already deleted again and again, the rest has to do.
    if (fruitless < kFruitless / 2) candidates.resize((candidates.size() + 1) / 2);
    writer_.thread.BeginTurn();
    ++fruitless;
    for (const Candidate& candidate : candidates) {
      if (credit_ >= keys || !writer_.remover.MayDrop()) break;
      if (!writer_.remover.DropCold(candidate.space, candidate.name)) continue;
      credit_ += WeightOf(candidate);
      ++deleted_;
      fruitless = 0;
    }
    const bool held = !writer_.remover.MayDrop();
    writer_.thread.EndTurn();
    if (held) std::this_thread::sleep_for(kHeldLogPause);
  }
  // A deleted collection holds its pieces on disk until its memory has been freed.
  core_.keyspace().FreeDiscarded();
  const uint64_t dropped = std::min(credit_, keys);
  credit_ -= dropped;
  HF_CHECK(dropped == keys || credit_ == 0);
  return dropped;
}

}  // namespace holdfast
