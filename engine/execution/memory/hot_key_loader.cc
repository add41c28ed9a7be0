#include "engine/execution/memory/hot_key_loader.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/ordered_loads.h"
#include "engine/tier/warm_up.h"

namespace holdfast {

HotKeyLoader::HotKeyLoader(Execution& execution) : execution_(execution) {
  for (const commands::TierFigures* part : execution.services().tier_figures) {
    if (const auto* warm_up = dynamic_cast<const WarmUp*>(part)) warm_up_ = warm_up;
  }
}

HotKeyLoader::~HotKeyLoader() = default;

// Only one thread at a time may use OrderedLoads on a shard, so the warm-up has to end first.
bool HotKeyLoader::MayLoad() const {
  Core& core = execution_.core();
  return warm_up_ != nullptr && !warm_up_->Unfinished() && core.eviction_rules().Get().spills &&
         core.config().Bool("warmup");
}

// One eviction frees this much. Twice as much may be loaded in a second.
uint64_t HotKeyLoader::RoomBytes() const {
  constexpr uint64_t kShareOfLimit = 32;
  constexpr uint64_t kMostBytes = uint64_t{4} << 20;
  return std::min(execution_.core().keyspace().budget().limit() / kShareOfLimit, kMostBytes);
}

void HotKeyLoader::RenewAllowance() {
  constexpr uint64_t kKeysPerSecond = 2048;
  const int64_t now_ms = execution_.core().clock().MonotonicMs();
  if (now_ms < allowed_until_ms_) return;
  allowed_until_ms_ = now_ms + 1000;
  allowed_keys_ = kKeysPerSecond;
  allowed_bytes_ = 2 * RoomBytes();
}

void HotKeyLoader::Load(HotKeyRanks ranks) {
  // The allowance is checked between two reads, so one read must not take much of it.
  constexpr uint64_t kKeysPerRead = 8;
  if (ranks.keys.empty() || !MayLoad()) return;
  RenewAllowance();
  std::ranges::sort(ranks.keys);
  const auto repeated = std::ranges::unique(ranks.keys, {}, &HotKeyRanks::OrderIn);
  ranks.keys.erase(repeated.begin(), repeated.end());
  std::span<const uint64_t> rest = ranks.keys;
  while (!rest.empty() && allowed_keys_ > 0 && allowed_bytes_ > 0) {
    const size_t count = std::min<uint64_t>({rest.size(), kKeysPerRead, allowed_keys_});
    allowed_keys_ -= count;
    if (!LoadKeys(static_cast<int>(ranks.database), rest.first(count))) allowed_keys_ = 0;
    rest = rest.subspan(count);
  }
}

// Returns false if there is no room, or if the tier cannot be read.
bool HotKeyLoader::LoadKeys(int database, std::span<const uint64_t> keys) {
  constexpr uint64_t kValuesInRoom = 16;
  keyspace::Keyspace& keyspace = execution_.core().keyspace();
  std::vector<snapshot::HotKey> wanted;
  for (const uint64_t key : keys)
    wanted.push_back({.order = HotKeyRanks::OrderIn(key), .rank = HotKeyRanks::RankIn(key)});
  const keyspace::SpaceId space = keyspace.SpaceNow(database);
  OrderedLoads loads(execution_.core(), *execution_.cold_tier(), RoomBytes() / kValuesInRoom);
  OrderedLoads::Loaded loaded;
  Result<bool> fitted = loads.Load(space, wanted, loaded);
  if (fitted && !*fitted && MakeRoom()) fitted = loads.Load(space, wanted, loaded);
  allowed_bytes_ -= std::min(allowed_bytes_, loaded.memory_bytes);
  return fitted.value_or(false);
}

// Changed keys leave memory only after they have been written, so this waits for a moment.
bool HotKeyLoader::MakeRoom() {
  constexpr int kMostAttempts = 50;
  constexpr int64_t kEvictionSliceNs = 500'000;
  constexpr std::chrono::milliseconds kSpillPause(2);
  const eviction::MemoryBudget& budget = execution_.core().keyspace().budget();
  if (writer_ == nullptr) writer_ = std::make_unique<BackgroundWriter>(execution_);
  for (int attempt = 0; attempt < kMostAttempts; ++attempt) {
    writer_->thread.BeginTurn();
    const bool spills = writer_->thread.batch.rules().spills && writer_->thread.batch.evicts();
    const EvictionEnd end =
        spills ? writer_->remover.EvictTo(budget.low() - std::min(budget.low(), RoomBytes()),
                                          kEvictionSliceNs)
               : EvictionEnd::kNothingLeft;
    writer_->thread.EndTurn();
    if (budget.used() + RoomBytes() / 2 <= budget.low()) return true;
    if (end == EvictionEnd::kNothingLeft && budget.leaving() == 0) return false;
    execution_.cold_tier()->Hurry();
    std::this_thread::sleep_for(kSpillPause);
  }
  return false;
}

}  // namespace holdfast
