#include "eviction/cache_simulation.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::eviction {
namespace {

constexpr uint64_t kSampleSpace = uint64_t{1} << SampleId::kBits;
// The largest sample bounds the CPU time.
constexpr uint64_t kFirstThreshold = kSampleSpace / 128;
constexpr uint64_t kLeastThreshold = kSampleSpace >> 24;
// The caches may take this share of the memory limit. More memory would not improve the advice.
constexpr double kBudgetShare = 0.0095;
constexpr double kMostBudgetBytes = 2 << 20;

constexpr double kMemoryFactors[] = {0.5, 1, 2, 4};
// Background eviction keeps the memory usage between 98% and 99% of the limit.
constexpr double kUsedShare = 0.985;
// One sampled key stands for many, so a very large key would otherwise empty the simulated caches.
constexpr double kLargestKeyShare = 1.0 / 16;

constexpr uint64_t kLeastLookups = 500;
// All counts are halved after so many sampled lookups, so that recent traffic counts the most.
constexpr uint64_t kLookupsPerHalving = 250'000;
// With fewer real misses in the sample than this, the nominal sample ratio is the better scale.
constexpr double kTrustedMisses = 100;

}  // namespace

CacheSimulation::CacheSimulation(const SimulationSettings& settings)
    : settings_(settings), threshold_(kFirstThreshold) {
  HF_CHECK(settings.limit_bytes > 0);
  for (const double factor : kMemoryFactors)
    scenarios_.emplace_back(settings_.current, factor, settings_);
  AddOtherPolicies(false);
}

double CacheSimulation::sample_ratio() const {
  return static_cast<double>(threshold_) / static_cast<double>(kSampleSpace);
}

void CacheSimulation::AddOtherPolicies(bool expiring_only) {
  for (const NamedPolicy& other : settings_.others) {
    if (other.policy.expiring_only != expiring_only) continue;
    // A cache that joins later is taken to have missed what the real store has missed so far.
    scenarios_.emplace_back(other, 1, settings_).misses = misses_by_sample_;
  }
  SetCapacities();
}

void CacheSimulation::SetCapacities() {
  const double scaling = static_cast<double>(settings_.limit_bytes) * kUsedShare -
                         static_cast<double>(overhead_.growing_bytes);
  const auto capacity = [&](double factor) {
    const double bytes = scaling * factor - static_cast<double>(overhead_.fixed_bytes);
    return std::max(bytes, 0.0) * sample_ratio();
  };
  for (Scenario& scenario : scenarios_)
    scenario.cache.SetCapacity(static_cast<uint64_t>(capacity(scenario.memory_factor)));
  largest_key_bytes_ = static_cast<uint32_t>(
      std::clamp<double>(capacity(1) * kLargestKeyShare, 1024, SimulatedKey::kMostBytes));
}

// The volatile policies cannot evict until keys have a TTL, so they take no memory before that.
SampledUse CacheSimulation::Prepare(SampledUse use) {
  if (use.expiry_seconds != 0 && !has_seen_expiry_) {
    has_seen_expiry_ = true;
    AddOtherPolicies(true);
  }
  use.bytes = std::min(use.bytes, largest_key_bytes_);
  if (usual_key_bytes_ == 0) usual_key_bytes_ = use.bytes;
  if (use.bytes != 0) usual_key_bytes_ += (use.bytes - usual_key_bytes_) / 64;
  return use;
}

void CacheSimulation::Read(const SampledUse& use, bool missed, bool full) {
  if (use.id.number >= threshold_) return;
  SampledUse prepared = Prepare(use);
  // A store that cannot evict refuses the write that would put a missed key back. The simulated
  // caches never see that write, so they take the key now, with a size like that of other keys.
  const Policy& policy = settings_.current.policy;
  const bool refused = full && (policy.rank == Rank::kNone || policy.expiring_only);
  if (refused && missed && prepared.bytes == 0)
    prepared.bytes = static_cast<uint32_t>(usual_key_bytes_);
  const double weight = 1 / sample_ratio();
  for (Scenario& scenario : scenarios_) {
    // The simulation may have started on a warm store. Until a cache has filled, it is therefore
    // taken to hold whatever the real store holds.
    const bool inherited = !missed && !scenario.cache.has_filled();
    if (!scenario.cache.Read(prepared) && !inherited) scenario.misses += weight;
  }
  if (missed) misses_by_sample_ += weight;
  if (++sampled_lookups_ % kLookupsPerHalving == 0) ScaleCounts(0.5);
  StayWithinBudget();
}

void CacheSimulation::Write(const SampledUse& use) {
  if (use.id.number >= threshold_) return;
  const SampledUse prepared = Prepare(use);
  for (Scenario& scenario : scenarios_) scenario.cache.Write(prepared);
  StayWithinBudget();
}

void CacheSimulation::Erase(SampleId id) {
  for (Scenario& scenario : scenarios_) scenario.cache.Erase(id);
}

void CacheSimulation::Flush(uint8_t database) {
  for (Scenario& scenario : scenarios_)
    scenario.cache.Filter([=](const SimulatedKey& key) { return key.database != database; });
}

void CacheSimulation::Swap(uint8_t first, uint8_t second) {
  for (Scenario& scenario : scenarios_) {
    scenario.cache.Filter([=](SimulatedKey& key) {
      if (key.database == first || key.database == second) key.database ^= first ^ second;
      return true;
    });
  }
}

void CacheSimulation::StayWithinBudget() {
  const double budget =
      std::min(static_cast<double>(settings_.limit_bytes) * kBudgetShare, kMostBudgetBytes);
  if (static_cast<double>(allocated_bytes()) <= budget || threshold_ <= kLeastThreshold) return;
  threshold_ -= threshold_ / 8;
  for (Scenario& scenario : scenarios_)
    scenario.cache.Filter([this](const SimulatedKey& key) { return key.number < threshold_; });
  SetCapacities();
}

void CacheSimulation::CountLookups(uint64_t lookups, uint64_t misses) {
  HF_DCHECK(misses <= lookups);
  lookups_ += static_cast<double>(lookups);
  misses_ += static_cast<double>(misses);
}

void CacheSimulation::Follow(const MemoryOverhead& overhead, UnixMs now_ms) {
  overhead_ = overhead;
  SetCapacities();
  if (!has_seen_expiry_) return;
  for (Scenario& scenario : scenarios_) scenario.cache.EraseExpired(now_ms);
}

void CacheSimulation::ScaleCounts(double factor) {
  lookups_ *= factor;
  misses_ *= factor;
  misses_by_sample_ *= factor;
  for (Scenario& scenario : scenarios_) scenario.misses *= factor;
}

void CacheSimulation::ResetCounts() {
  ScaleCounts(0);
  sampled_lookups_ = 0;
}

SimulationReport CacheSimulation::Report() const {
  SimulationReport report{sampled_lookups_, sample_ratio(), allocated_bytes(), {}};
  if (sampled_lookups_ < kLeastLookups || lookups_ == 0) return report;
  const double prior = kTrustedMisses / sample_ratio();
  const double scale = (misses_ + prior) / (misses_by_sample_ + prior);
  for (const Scenario& scenario : scenarios_) {
    const double limit = static_cast<double>(settings_.limit_bytes) * scenario.memory_factor;
    report.predictions.push_back(
        {.policy = scenario.name,
         .memory_factor = scenario.memory_factor,
         .limit_bytes = static_cast<uint64_t>(std::min(limit, 0x1p63)),
         .hit_ratio = std::max(0.0, 1 - scenario.misses * scale / lookups_),
         .filled = scenario.cache.has_filled(),
         .refuses_writes = scenario.cache.refuses()});
  }
  return report;
}

uint64_t CacheSimulation::allocated_bytes() const {
  uint64_t bytes = 0;
  for (const Scenario& scenario : scenarios_)
    bytes += sizeof(scenario) + scenario.cache.allocated_bytes();
  return bytes;
}

}  // namespace holdfast::eviction
