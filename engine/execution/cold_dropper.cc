#include "engine/execution/cold_dropper.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/session/clients.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

constexpr size_t kRowsPerSample = 64;
// So many samples in a row of which nothing could be deleted: what there is is in memory.
constexpr int kFruitless = 64;
constexpr auto kHeldLogPause = std::chrono::milliseconds(15);

}  // namespace

ColdDropper::ColdDropper(Execution& execution)
    : core_(execution.core()),
      tier_(*execution.cold_tier()),
      random_(core_.random().NextRandom()),
      writer_(execution) {}

// Each database contributes to a sample in proportion to its cold keys.
std::vector<ColdDropper::Share> ColdDropper::Shares() {
  keyspace::Keyspace& keyspace = core_.keyspace();
  std::vector<Share> shares;
  size_t all = 0;
  for (int database = 0; database < keyspace.databases(); ++database) {
    keyspace::LockedShards none(keyspace);
    const size_t cold = keyspace.SizeOf(none, database).cold;
    if (cold > 0) shares.push_back({.space = keyspace.SpaceNow(database), .rows = cold});
    all += cold;
  }
  if (all == 0) return shares;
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
      candidates.push_back({key.space, std::string(key.name), facts.rank});
    };
    HF_TRY(tier_.List(space, from, memtable::kOrderEnd, rows, take));
    if (taken < rows) HF_TRY(tier_.List(space, 0, from, rows - taken, take));
  }
  return {};
}

Result<uint64_t> ColdDropper::Drop(uint64_t keys) {
  const std::vector<Share> shares = Shares();
  std::vector<Candidate> candidates;
  uint64_t dropped = 0;
  for (int fruitless = 0; dropped < keys && fruitless < kFruitless;) {
    HF_TRY_STATUS(Sample(shares, candidates));
    if (candidates.empty()) break;
    std::ranges::stable_sort(candidates, {}, &Candidate::rank);
    // If the colder half is in memory or already deleted again and again, the rest has to do.
    if (fruitless < kFruitless / 2) candidates.resize((candidates.size() + 1) / 2);
    writer_.thread.BeginTurn();
    ++fruitless;
    for (const Candidate& candidate : candidates) {
      if (dropped == keys || !writer_.remover.MayDrop()) break;
      if (!writer_.remover.DropCold(candidate.space, candidate.name)) continue;
      ++dropped;
      fruitless = 0;
    }
    const bool held = !writer_.remover.MayDrop();
    writer_.thread.EndTurn();
    if (held) std::this_thread::sleep_for(kHeldLogPause);
  }
  HF_CHECK(dropped <= keys);
  return dropped;
}

}  // namespace holdfast
