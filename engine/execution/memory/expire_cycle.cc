#include "engine/execution/memory/expire_cycle.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/background_writer.h"

namespace holdfast {
namespace {

constexpr auto kPause = std::chrono::milliseconds(100);    // Redis's default hz
constexpr auto kBusyPause = std::chrono::milliseconds(2);  // while much is due
constexpr size_t kSegmentsPerLook = 16;
constexpr size_t kKeysPerLook = 64;
constexpr int64_t kRoundBudgetNs = 25'000'000;  // a quarter of kPause

}  // namespace

ExpireCycle::ExpireCycle(Execution& execution)
    : execution_(execution),
      core_(execution.core()),
      cold_(core_),
      local_file_(core_, execution.local_expiries()) {}

void ExpireCycle::Start(std::function<void()> look) {
  look_ = std::move(look);
  // The thread creates its writer in the first step, and destroys it with the task.
  const auto step = [this, writer = std::shared_ptr<BackgroundWriter>(), pause = kPause]() mutable {
    if (writer == nullptr) {
      writer = std::make_shared<BackgroundWriter>(execution_);
    } else {
      Step(*writer, pause);
    }
    return pause;
  };
  const auto save = [this] {
    if (!core_.loading()) local_file_.Save();
  };
  thread_.Start({.name = "expire", .step = step, .at_end = save});
}

void ExpireCycle::Step(BackgroundWriter& writer, std::chrono::milliseconds& pause) {
  WatchClock();
  look_();
  core_.keyspace().FreeDiscarded();
  if (core_.loading()) return;
  const bool is_replica = core_.write_verdict().HasPrimary();
  if (!is_replica) execution_.local_expiries().Clear();
  local_file_.SaveIfDue();
  if (!active_.load(std::memory_order_relaxed)) return;
  writer.thread.BeginTurn();
  // CLIENT PAUSE promises that the data and the replication offset stand still.
  size_t deleted = 0;
  if (!writer.thread.batch.paused()) deleted = is_replica ? LocalRound(writer) : Round(writer);
  pause = deleted > kKeysPerLook ? kBusyPause : kPause;
  writer.thread.EndTurn();  // however the round ended: nobody else flushes what it appended
}

// A wall clock that leaps forward expires keys that nobody expected to go, one that is set back
// keeps those that are there for longer: say so.
void ExpireCycle::WatchClock() {
  constexpr int64_t kHourMs = 3'600'000;
  constexpr int64_t kSecondMs = 1000;
  const UnixMs wall_ms = core_.clock().NowMs();
  const int64_t monotonic_ns = core_.clock().MonotonicNs();
  const int64_t leap_ms =
      (wall_ms - seen_wall_ms_) - (monotonic_ns - seen_monotonic_ns_) / 1'000'000;
  if (seen_wall_ms_ != 0 && leap_ms > kHourMs) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("the clock leapt {} s forward: keys with a time to live expire now",
                             leap_ms / kSecondMs));
  } else if (seen_wall_ms_ != 0 && leap_ms <= -kSecondMs) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("the clock was set back by {} s: keys that had a time to live before "
                             "expire that much later",
                             -leap_ms / kSecondMs));
  }
  seen_wall_ms_ = wall_ms;
  seen_monotonic_ns_ = monotonic_ns;
}

// Names are copied under the lock and deleted later under it again: a look never holds a
// lock for longer than a few entries take.
void ExpireCycle::CollectDue(keyspace::Shard& shard, UnixMs now_ms) {
  due_.clear();
  shard.lock.Lock();
  core_.keyspace().write_back().QueuePostponed(shard);
  if (shard.state != keyspace::ShardState::kServed) return shard.lock.Unlock();
  for (keyspace::Shard::ExpiredHint& hint : shard.expired_hints) {
    due_.push_back({hint.database, std::move(hint.key)});
  }
  shard.expired_hints.clear();
  for (int database = 0; database < core_.keyspace().databases(); ++database) {
    memtable::Table* table = shard.table(database);
    if (table == nullptr || !table->MayExpire()) continue;
    table->CollectExpired(now_ms, kSegmentsPerLook, kKeysPerLook,
                          [&](const memtable::Entry& entry) {
                            due_.push_back({database, std::string(entry.key())});
                          });
  }
  shard.lock.Unlock();
}

// Goes on with a hash of which many fields are due while there is time; else the next round does.
size_t ExpireCycle::Delete(BackgroundWriter& writer, keyspace::Shard& shard, Due& due,
                           int64_t budget_ns) {
  const int64_t started_ns = core_.clock().MonotonicNs();
  size_t deleted = 0;
  while (true) {
    const ExpiryResult expiry = writer.remover.DeleteExpired(due.database, due.key);
    if (expiry == ExpiryResult::kNotDue || expiry == ExpiryResult::kUnreadable) return deleted;
    ++deleted;
    if (expiry == ExpiryResult::kDeleted) return deleted;
    const bool late = core_.clock().MonotonicNs() - started_ns > budget_ns;
    if (late || !core_.log().AdmitsDeletes()) break;
  }
  shard.lock.Lock();
  shard.expired_hints.push_back({due.database, std::move(due.key)});
  shard.lock.Unlock();
  return deleted + kKeysPerLook;  // much is due
}

size_t ExpireCycle::LocalRound(BackgroundWriter& writer) {
  for (keyspace::Shard& shard : core_.keyspace().shards()) {
    shard.lock.Lock();
    core_.keyspace().write_back().QueuePostponed(shard);
    shard.lock.Unlock();
  }
  const int64_t until_ns = core_.clock().MonotonicNs() + kRoundBudgetNs;
  size_t handled = 0;
  LocalExpiries::Deadline after;
  while (core_.clock().MonotonicNs() < until_ns) {
    const auto due =
        execution_.local_expiries().List(after, writer.thread.batch.now_ms(), kKeysPerLook);
    if (due.empty()) break;
    after = due.back().deadline;
    for (const LocalExpiries::Record& record : due) {
      if (!writer.remover.MayDrop()) return handled;
      if (writer.remover.DeleteLocallyExpired(record) != ExpiryResult::kUnreadable) ++handled;
    }
    writer.thread.EndTurn();
  }
  return handled;
}

size_t ExpireCycle::Round(BackgroundWriter& writer) {
  size_t deleted = 0;
  const int64_t started_ns = core_.clock().MonotonicNs();
  for (keyspace::Shard& shard : core_.keyspace().shards()) {
    CollectDue(shard, writer.thread.batch.now_ms());
    for (Due& due : due_) {
      if (!writer.remover.MayExpire()) return deleted;
      const int64_t left_ns = started_ns + kRoundBudgetNs - core_.clock().MonotonicNs();
      deleted += Delete(writer, shard, due, left_ns);
    }
    if (!due_.empty()) writer.thread.EndTurn();
    if (core_.clock().MonotonicNs() - started_ns > kRoundBudgetNs) {
      core_.statistics().expire_cycles_cut_short.fetch_add(1, std::memory_order_relaxed);
      break;
    }
  }
  const int64_t left_ns = started_ns + kRoundBudgetNs - core_.clock().MonotonicNs();
  deleted += cold_.Round(writer, std::max(left_ns, kRoundBudgetNs / 4));
  core_.statistics().expire_cycle_us.fetch_add(
      static_cast<uint64_t>(core_.clock().MonotonicNs() - started_ns) / 1000,
      std::memory_order_relaxed);
  return deleted;
}

}  // namespace holdfast
