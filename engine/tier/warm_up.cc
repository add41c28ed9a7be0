#include "engine/tier/warm_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "engine/core/core.h"
#include "engine/keyspace/breather.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/stats/info_field.h"
#include "engine/tier/cold_tier.h"
#include "eviction/access_rule.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

using keyspace::ColdAddress;
using keyspace::ColdValue;
using keyspace::Keyspace;
using keyspace::Shard;
using keyspace::SpaceId;
using memtable::KeyOrder;
using snapshot::HotKey;
using snapshot::HotListReader;
using snapshot::HotRun;

namespace {

// A few milliseconds of reading; what is read is thrown away if its key left memory in between.
constexpr size_t kKeysPerPiece = 512;
constexpr size_t kKeysAtOnce = 4 * snapshot::kMostKeysOfHotRun;
// Classes are read together so that each way through the tier brings a part of its rows worth the
// way.
constexpr uint64_t kMostPasses = 4;
constexpr uint64_t kRowsPerKeyOfPass = 4;
constexpr auto kClientsPause = std::chrono::microseconds(200);
constexpr int kMostClientsPauses = 100;
constexpr auto kEvictionPause = std::chrono::milliseconds(2);
constexpr int kMostEvictionPauses = 2500;

// Returns those of the keys that are not in memory.
std::vector<HotKey> AbsentKeys(Keyspace& keyspace, SpaceId space, std::span<const HotKey> keys) {
  std::vector<HotKey> absent;
  for (const HotKey& key : keys) {
    bool found = false;
    Shard& shard = keyspace.ShardAt(key.order);
    shard.lock.LockInTurn();
    const int database = keyspace.DatabaseOf(space);
    if (const memtable::Table* table = database >= 0 ? shard.table(database) : nullptr)
      table->Scan(key.order, 1,
                  [&](const memtable::Entry& entry) { found = entry.order() == key.order; });
    shard.lock.Unlock();
    if (!found) absent.push_back(key);
  }
  return absent;
}

// Those of the classes [bottom, top), in the order of the tier's keys.
std::vector<HotRun> RunsOf(const std::vector<HotRun>& runs, uint32_t bottom, uint32_t top) {
  std::vector<HotRun> chosen;
  for (const HotRun& run : runs) {
    if (run.hot_class >= bottom && run.hot_class < top) chosen.push_back(run);
  }
  std::ranges::sort(chosen, [](const HotRun& a, const HotRun& b) {
    return std::tie(a.space, a.first) < std::tie(b.space, b.first);
  });
  return chosen;
}

double Seconds(std::chrono::steady_clock::duration time) {
  return std::chrono::duration<double>(time).count();
}

void AnnounceWarmUp(Core& core, uint64_t keys, std::string_view when) {
  if (keys > 0)
    core.Report(LogLevel::kNotice, fmt::format("Warming up: {} keys were hot {}", keys, when));
}

}  // namespace

void WarmUp::Start(std::unique_ptr<UseRecord> record, const std::string& path) {
  HF_CHECK(!thread_.joinable() && !stop_);
  if (!core_.config().Bool("warmup") || (record == nullptr && path.empty())) return;
  record_ = std::move(record);
  state_.store(State::kRunning, std::memory_order_release);
  thread_ = NewThread([this, path] { Run(path); });
}

void WarmUp::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

// False: it is over.
bool WarmUp::Pause(Clock::duration time) {
  std::unique_lock lock(mutex_);
  if (time == Clock::duration(0)) return !stop_;
  return !wake_.wait_for(lock, time, [this] { return stop_; });
}

void WarmUp::Run(const std::string& path) {
  NameThisThread("warm-up");
  const Clock::time_point started = Clock::now();
  const auto ended = [&]() -> Result<End> {
    // It is opened first, because the next snapshot removes the file.
    Result<std::unique_ptr<HotListReader>> list = nullptr;
    if (!path.empty()) list = HotListReader::Open(core_.file_system(), path);
    return WarmBoth(path, std::move(list));
  }();
  record_.reset();
  Report(ended, Clock::now() - started);
}

Result<WarmUp::End> WarmUp::WarmRecord() {
  HotListReader& list = record_->list();
  listed_.store(list.keys(), std::memory_order_relaxed);
  AnnounceWarmUp(core_, list.keys(), "when the use record was written");
  loads_.emplace(core_, tier_, kLongestValue, OrderedLoads::Options{.saved = record_->Saved(0)});
  return WarmAll(list);
}

// Loads the keys of the record, and then those of the hot list. Either may be null.
Result<WarmUp::End> WarmUp::WarmBoth(const std::string& path,
                                     Result<std::unique_ptr<HotListReader>> opened) {
  End so_far = End::kAll;
  if (record_ != nullptr) so_far = HF_TRY(WarmRecord());
  if (path.empty() || so_far == End::kStopped || so_far == End::kUnwanted) return so_far;
  const auto list = HF_TRY(std::move(opened));
  const bool is_older = record_ != nullptr && list->made_ms() <= record_->list().made_ms();
  const bool spilled_since = is_older && record_->list().droppable() < list->droppable();
  record_.reset();
  const EvictionRules rules = core_.eviction_rules().Get();
  const bool drops = !rules.spills && !spilled_since &&
                     rules.policy.rank != eviction::Rank::kNone &&
                     list->droppable() != snapshot::DroppableKeys::kNone;
  if (!drops && (so_far == End::kFull || is_older)) return so_far;
  listed_.store(std::max(listed_.load(), list->keys()));
  AnnounceWarmUp(core_, list->keys(), "at the last snapshot");
  const uint64_t longest = drops ? core_.keyspace().budget().limit() : kLongestValue;
  loads_.emplace(core_, tier_, longest, OrderedLoads::Options{.overfills = drops});
  const End end = HF_TRY(WarmAll(*list));
  if (end != End::kAll || !drops || list->droppable() != snapshot::DroppableKeys::kAll) return end;
  return WarmRemainingKeys();
}

Result<WarmUp::End> WarmUp::WarmRemainingKeys() {
  for (Shard& shard : core_.keyspace().shards()) {
    for (int database = 0; database < core_.keyspace().databases(); ++database) {
      shard.lock.Lock();
      const SpaceId space = core_.keyspace().space(database);
      const bool has_cold_keys = shard.residency->cold(database).keys > 0;
      shard.lock.Unlock();
      if (!has_cold_keys) continue;
      const End end = HF_TRY(LoadWithRoom(
          [&](OrderedLoads::Loaded& loaded) { return loads_->LoadAll(shard, space, loaded); }));
      if (end != End::kAll) return end;
    }
  }
  return End::kAll;
}

void WarmUp::Report(const Result<End>& end, Clock::duration time) {
  const uint64_t loaded = loaded_.load(std::memory_order_relaxed);
  const double seconds = Seconds(time);
  took_ms_.store(static_cast<int64_t>(seconds * 1000), std::memory_order_relaxed);
  const std::string done =
      fmt::format("{} of {} keys, {:.1f} MB, loaded in {:.2f} s ({:.0f} keys/s)", loaded,
                  listed_.load(std::memory_order_relaxed),
                  static_cast<double>(bytes_.load(std::memory_order_relaxed)) / (1 << 20), seconds,
                  static_cast<double>(loaded) / std::max(seconds, 1e-3));
  if (!end) {
    state_.store(State::kFailed, std::memory_order_release);
    core_.Report(LogLevel::kWarning,
                 fmt::format("Warm-up ended: {}. {}; the remaining keys are loaded on demand", done,
                             end.error().message));
    return;
  }
  const char* why = "";
  State state = State::kDone;
  switch (*end) {
    case End::kAll:
      break;
    case End::kFull:
      why = "; there is no memory for more keys";
      break;
    case End::kUnwanted:
      why = "; warmup was turned off";
      state = State::kIdle;
      break;
    case End::kStopped:
      why = "; the store is closing";
      state = State::kStopped;
      break;
  }
  state_.store(state, std::memory_order_release);
  if (loaded == 0 && listed_.load(std::memory_order_relaxed) == 0) return;
  core_.Report(LogLevel::kNotice, fmt::format("Warm-up ended: {}{}", done, why));
}

// ---- the work, from the whole to the parts

uint64_t WarmUp::KeysOfTier() {
  uint64_t keys = 0;
  for (Shard& shard : core_.keyspace().shards()) {
    shard.lock.Lock();
    keys += shard.cold_keys;
    shard.lock.Unlock();
  }
  return keys;
}

// Whether so many more keys find room, by what those that came needed.
bool WarmUp::Fits(uint64_t keys) const {
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  if (!budget.limited()) return true;
  const uint64_t loaded = loaded_.load(std::memory_order_relaxed);
  return loaded > 0 && budget.used() + keys * (memory_bytes_ / loaded) <= budget.low();
}

// Hottest first. A pass brings several classes only if they all find room: else the hottest of the
// last shards would be left out for the coldest of the first.
Result<WarmUp::End> WarmUp::WarmAll(HotListReader& list) {
  std::array<uint64_t, snapshot::kHotClasses> of_class{};
  for (const HotRun& run : list.runs()) of_class[run.hot_class] += run.keys;
  const uint64_t passes = std::clamp<uint64_t>(
      list.keys() * kRowsPerKeyOfPass / std::max<uint64_t>(KeysOfTier(), 1), 1, kMostPasses);
  uint32_t bottom = 0;
  for (uint32_t top = snapshot::kHotClasses; top > 0; top = bottom) {
    uint64_t keys = of_class[bottom = top - 1];
    while (bottom > 0 &&
           (keys == 0 || (keys * passes < list.keys() && Fits(keys + of_class[bottom - 1]))))
      keys += of_class[--bottom];
    const End part = HF_TRY(WarmPass(list, RunsOf(list.runs(), bottom, top)));
    if (part != End::kAll) return part;
  }
  return End::kAll;
}

Result<WarmUp::End> WarmUp::WarmPass(HotListReader& list, const std::vector<HotRun>& pass) {
  for (size_t at = 0; at < pass.size();) {
    // Neighbouring runs are read together, also across shards, so that few keys take few waits.
    size_t end = at;
    for (uint64_t keys = 0; end < pass.size() && pass[end].space == pass[at].space &&
                            (end == at || keys + pass[end].keys <= kKeysAtOnce);
         ++end)
      keys += pass[end].keys;
    const End part = HF_TRY(WarmRuns(list, std::span(pass).subspan(at, end - at)));
    if (part != End::kAll) return part;
    at = end;
  }
  return End::kAll;
}

Result<WarmUp::End> WarmUp::WarmRuns(HotListReader& list, std::span<const HotRun> runs) {
  std::vector<HotKey> keys;
  for (const HotRun& run : runs) HF_TRY_STATUS(list.Read(run, keys));
  std::ranges::sort(keys, {}, &HotKey::order);
  const auto doubled = std::ranges::unique(keys, {}, &HotKey::order);
  keys.erase(doubled.begin(), doubled.end());
  const SpaceId named = runs.front().space;
  if (record_ == nullptr) return WarmKeys(named, keys);
  if (named >= static_cast<SpaceId>(core_.keyspace().databases())) return End::kAll;
  return WarmKeys(core_.keyspace().SpaceNow(static_cast<int>(named)), keys);
}

Result<WarmUp::End> WarmUp::WarmKeys(SpaceId space, std::span<const HotKey> keys) {
  while (!keys.empty()) {
    const size_t count = std::min(keys.size(), kKeysPerPiece);
    const End piece = HF_TRY(WarmPiece(space, keys.first(count)));
    tried_.fetch_add(count, std::memory_order_relaxed);
    if (piece != End::kAll) return piece;
    keys = keys.subspan(count);
  }
  return End::kAll;
}

// Clients' reads come first; while there are any, half of the time is theirs.
WarmUp::End WarmUp::GiveWay() {
  ColdTier& tier = tier_;
  for (int i = 0; i < kMostClientsPauses && tier.ReadsWaiting() > 0; ++i) {
    if (!Pause(kClientsPause)) return End::kStopped;
  }
  const uint64_t reads = tier.KeysRead();
  const bool others_read = std::exchange(reads_seen_, reads) != reads;
  if (!Pause(others_read ? last_piece_ : Clock::duration(0))) return End::kStopped;
  return core_.config().Bool("warmup") ? End::kAll : End::kUnwanted;
}

// What it brings is seen in INFO.
Result<WarmUp::End> WarmUp::WarmPiece(SpaceId space, std::span<const HotKey> keys) {
  HF_CHECK(!keys.empty() && keys.size() <= kKeysPerPiece);
  return LoadWithRoom([&](OrderedLoads::Loaded& loaded) -> Result<bool> {
    const std::vector<HotKey> absent = AbsentKeys(core_.keyspace(), space, keys);
    if (absent.empty()) return true;
    return loads_->Load(space, absent, loaded);
  });
}

// Repeats a load that finds memory full, as long as room can be made for it.
Result<WarmUp::End> WarmUp::LoadWithRoom(
    const std::function<Result<bool>(OrderedLoads::Loaded&)>& load) {
  constexpr int kMostAttempts = 256;
  const bool overfills = loads_->options().overfills;
  for (int attempt = 0; attempt < kMostAttempts; ++attempt) {
    if (const End end = GiveWay(); end != End::kAll) return end;
    if (overfills && core_.eviction_rules().Get().spills) break;
    const Clock::time_point started = Clock::now();
    OrderedLoads::Loaded loaded;
    const Result<bool> fitted = load(loaded);
    last_piece_ = Clock::now() - started;
    loaded_.fetch_add(loaded.keys, std::memory_order_relaxed);
    bytes_.fetch_add(loaded.value_bytes, std::memory_order_relaxed);
    memory_bytes_ += loaded.memory_bytes;
    if (!fitted) return std::unexpected(fitted.error());
    if (*fitted) return End::kAll;
    if (const End end = overfills ? AwaitEviction() : SpillUnrecorded(); end != End::kAll)
      return end;
  }
  return End::kFull;
}

// The store's timer wakes the eviction thread when memory is this full.
WarmUp::End WarmUp::AwaitEviction() {
  for (int pauses = 0; pauses < kMostEvictionPauses; ++pauses) {
    if (!OrderedLoads::IsOverfull(core_.keyspace().budget())) return End::kAll;
    if (!Pause(kEvictionPause)) return End::kStopped;
  }
  return End::kFull;
}

// After many spills, such as those of the replay, eviction keeps more memory free for a few
// seconds.
WarmUp::End WarmUp::AwaitHeadroom() {
  constexpr int kMostWaits = 30;
  constexpr uint64_t kNegligiblePart = 256;
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  if (budget.ahead() <= budget.limit() / kNegligiblePart || ++headroom_waits_ > kMostWaits)
    return End::kFull;
  return Pause(std::chrono::milliseconds(100)) ? End::kAll : End::kStopped;
}

// Frees a part of the memory. Changed keys leave it only after they have been written.
WarmUp::End WarmUp::SpillUnrecorded() {
  constexpr uint64_t kPartOfMemory = 16;
  const EvictionRules rules = core_.eviction_rules().Get();
  if (record_ == nullptr || record_->unrecorded().empty() || !rules.spills ||
      rules.policy.rank == eviction::Rank::kNone)
    return AwaitHeadroom();
  UnrecordedKeys& keys = record_->unrecorded();
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  const uint64_t step_bytes = std::min(budget.staying() / kPartOfMemory, kLongestValue);
  const uint64_t target_bytes = budget.staying() - std::min(budget.staying(), step_bytes);
  keyspace::Breather breather;
  for (int pauses = 0; pauses < kMostEvictionPauses && !tier_.Failing();) {
    const bool is_enough = keys.empty() || budget.staying() <= target_bytes;
    if (is_enough && budget.leaving() <= step_bytes / kPartOfMemory) return End::kAll;
    const bool waits = is_enough || !keys.SpillSome(rules.policy.expiring_only);
    if (waits) {
      ++pauses;
      tier_.Hurry();
    }
    if (!Pause(waits ? kEvictionPause : Clock::duration(0))) return End::kStopped;
    breather.Breathe();
  }
  return End::kFull;
}

void WarmUp::Add(commands::TierFields& fields) const {
  using commands::kBytesGauge, commands::kCountGauge, commands::kMillisecondsGauge,
      commands::kPlainText;
  constexpr const char* kNames[] = {"idle", "running", "done", "stopped", "failed"};
  const uint64_t loaded = loaded_.load(std::memory_order_relaxed);
  const uint64_t tried = std::min(tried_.load(), listed_.load());  // Both lists may name a key.
  fields.emplace_back("tier_warmup_state", kPlainText,
                      kNames[static_cast<size_t>(state_.load(std::memory_order_acquire))]);
  fields.emplace_back("tier_warmup_keys", kCountGauge, listed_.load(std::memory_order_relaxed));
  fields.emplace_back("tier_warmup_loaded", kCountGauge, loaded);
  fields.emplace_back("tier_warmup_skipped", kCountGauge, tried - std::min(tried, loaded));
  fields.emplace_back("tier_warmup_bytes", kBytesGauge, bytes_.load(std::memory_order_relaxed));
  fields.emplace_back("tier_warmup_ms", kMillisecondsGauge,
                      took_ms_.load(std::memory_order_relaxed));
}

}  // namespace holdfast
