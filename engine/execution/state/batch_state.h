// BatchState holds what all commands of a batch share: the time, the random numbers, the eviction
// rules, and whether the store is still loading. A batch is one iteration of an I/O thread's event
// loop, or one call of an embedded session. One thread uses it.
#pragma once

#include <cstdint>

#include "engine/core/core.h"
#include "engine/core/eviction_rules.h"
#include "engine/execution/state/cycle_clock.h"
#include "engine/execution/state/writer_count.h"
#include "eviction/access_rule.h"
#include "eviction/memory_budget.h"
#include "holdfast/clock.h"
#include "holdfast/random.h"

namespace holdfast {

class BatchState {
 public:
  explicit BatchState(Core& core)
      : core_(core),
        cycles_(core.clock()),
        random_(core.random().NextRandom()),
        eviction_random_(core.random().NextRandom()),
        budget_(core.keyspace().budget()) {}

  void Begin() {
    // If the wall clock shows the same millisecond, the monotonic clock has not moved by one
    // either. This saves short turns the second reading.
    if (const UnixMs now_ms = core_.clock().NowMs(); now_ms != now_ms_) {
      now_ms_ = now_ms;
      monotonic_ms_ = cycles_.Calibrate() / 1'000'000;
    }
    RefreshRules();
    access_rule_ = eviction::AccessRule::At(now_ms_, rules_.use, rules_.tuning);
  }
  void RefreshRules() {
    if (rules_generation_ == core_.eviction_rules().generation()) [[likely]]
      return;
    rules_generation_ = core_.eviction_rules().generation();
    rules_ = core_.eviction_rules().Get();
  }
  void EndLoading() { loading_ = false; }
  // Replaces the time and the random numbers by those that another store has chosen.
  void Stamp(UnixMs now_ms, uint64_t seed) {
    now_ms_ = now_ms;
    random_ = SeededRandom(seed);
  }

  UnixMs now_ms() const { return now_ms_; }
  int64_t monotonic_ms() const { return monotonic_ms_; }
  const CycleClock& cycles() const { return cycles_; }
  SeededRandom& random() { return random_; }
  // Eviction has its own random numbers, so that it does not change those that commands get.
  SeededRandom& eviction_random() { return eviction_random_; }
  // While the store is loading, nothing may be written to the log.
  bool loading() const { return loading_; }
  // Every writer asks this first, so a thread that finds no pause counts as a running writer.
  commands::PauseMode pause() const {
    const commands::PauseMode mode = core_.clients().PausedAt(monotonic_ms_);
    if (mode != commands::PauseMode::kNone || !writer_count_.Begin()) return mode;
    return core_.clients().PausedAt(monotonic_ms_);
  }
  void EndWrites() { writer_count_.End(); }
  bool paused() const { return pause() != commands::PauseMode::kNone; }

  const EvictionRules& rules() const { return rules_; }
  uint64_t rules_generation() const { return rules_generation_; }
  bool evicts() const { return rules_.policy.rank != eviction::Rank::kNone; }
  const eviction::AccessRule& access_rule() const { return access_rule_; }
  eviction::MemoryBudget& budget() const { return budget_; }
  // Counts memory that the thread holds beside the keys, such as cached scripts.
  void CountBytes(int64_t bytes) { memory_.Add(bytes, budget_); }

 private:
  Core& core_;
  mutable WriterCount writer_count_{core_};
  CycleClock cycles_;
  SeededRandom random_;
  SeededRandom eviction_random_;
  UnixMs now_ms_ = 0;
  int64_t monotonic_ms_ = 0;
  bool loading_ = true;
  EvictionRules rules_;
  uint64_t rules_generation_ = 0;
  eviction::AccessRule access_rule_;
  eviction::MemoryBudget& budget_;
  eviction::BudgetShare memory_;
};

}  // namespace holdfast
