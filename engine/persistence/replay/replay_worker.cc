#include "engine/persistence/replay/replay_worker.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/replayer.h"
#include "engine/persistence/replay/replay.h"
#include "engine/persistence/replay/replay_ahead.h"
#include "engine/persistence/replay/replay_failures.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr uint64_t kMostHeldBytes = uint64_t{64} << 20;
constexpr uint64_t kHeldPart = 16;  // of a memory limit
// The limit does not count these bytes, so the constant part of the resident size has to cover
// them.
constexpr uint64_t kMostHeldBytesUnderLimit = uint64_t{16} << 20;
constexpr uint64_t kLargeValueBytes = uint64_t{32} << 10;

uint64_t MostHeldBytes(const eviction::MemoryBudget& budget) {
  if (!budget.limited()) return kMostHeldBytes;
  return std::min(kMostHeldBytesUnderLimit, budget.limit() / kHeldPart);
}

// Commands on different keys can run in any order, but not across a command with several keys.
void GroupByKey(std::span<ReplayItem> items) {
  const auto has_one_key = [](const ReplayItem& item) { return item.command.entry->one_key; };
  const auto hash_of = [](const ReplayItem& item) { return item.command.key.ref.hash; };
  for (auto first = items.begin(); first != items.end();) {
    const auto end = std::find_if_not(first, items.end(), has_one_key);
    std::ranges::stable_sort(first, end, {}, hash_of);
    first = std::find_if(end, items.end(), has_one_key);
  }
}

void PrefetchColdKeys(ColdPrefetcher& prefetcher, std::span<const ReplayItem> items) {
  for (size_t i = 0; i < items.size() && prefetcher.WantsMore(); ++i)
    prefetcher.Add(items[i].database, items[i].command.args);
  prefetcher.Read();
}

}  // namespace

bool Rendezvous::Arrive() { return missing_.fetch_sub(1, std::memory_order_acq_rel) == 1; }

void Rendezvous::Release() {
  released_.store(true, std::memory_order_release);
  released_.notify_all();
}

void Rendezvous::Await() { released_.wait(false, std::memory_order_acquire); }

ReplayWorker::ReplayWorker(Execution& execution, const std::vector<aof::LogSource>& sources,
                           const ReplayProgress* progress, Position position)
    : execution_(execution),
      position_(position),
      sources_(sources),
      progress_(progress),
      max_held_bytes_(MostHeldBytes(execution.core().keyspace().budget())),
      thread_(NewThread([this] { Run(); })) {}

ReplayWorker::~ReplayWorker() { static_cast<void>(Finish()); }

void ReplayWorker::Deal(ReplayShare share) {
  const uint64_t bytes = share.batch->held_bytes();
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] {
    return queue_.size() < kMaxQueued &&
           (held_bytes_ == 0 || held_bytes_ + bytes <= max_held_bytes_);
  });
  held_bytes_ += bytes;
  queue_.push_back(std::move(share));
  changed_.notify_all();
}

void ReplayWorker::Drain() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return queue_.empty() && held_bytes_ == 0; });
}

Status ReplayWorker::Finish() {
  {
    const std::lock_guard lock(mutex_);
    finishing_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
  return outcome_;
}

// Empty: there is no more.
std::deque<ReplayShare> ReplayWorker::TakeAll() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return finishing_ || !queue_.empty(); });
  std::deque<ReplayShare> shares = std::exchange(queue_, {});
  changed_.notify_all();
  return shares;
}

void ReplayWorker::Run() {
  NameThisThread("replay");
  Replayer replayer(execution_);
  replayer.cold_prefetcher().LimitToShards(position_.workers, position_.index);
  ReplayAhead ahead(execution_);
  for (auto shares = TakeAll(); !shares.empty(); shares = TakeAll()) {
    if (!Stops()) ahead.Load(shares);
    for (; !shares.empty(); shares.pop_front()) {
      Apply(replayer, shares.front());
      const std::lock_guard lock(mutex_);
      held_bytes_ -= shares.front().batch->held_bytes();
      changed_.notify_all();
    }
  }
}

// Once a command has read a large value from the tier, the remaining commands are grouped by key.
// Otherwise values that do not fit into memory together would be read and written for each command.
void ReplayWorker::Apply(Replayer& replayer, ReplayShare& share) {
  const ColdTier* tier =
      execution_.core().keyspace().budget().limited() ? execution_.cold_tier() : nullptr;
  uint64_t bytes_read = tier != nullptr ? tier->BytesRead() : 0;
  std::vector<PreparedCommand> window;
  for (size_t i = 0; i < share.items.size(); i += kWindow) {
    const size_t end = std::min(i + kWindow, share.items.size());
    window.clear();
    for (size_t j = i; j < end; ++j) window.push_back(share.items[j].command);
    replayer.Prefetch(window);
    for (size_t j = i; j < end; ++j) {
      if (replayer.cold_prefetcher().IsDueBefore(1) && !Stops()) {
        PrefetchColdKeys(replayer.cold_prefetcher(), std::span(share.items).subspan(j));
        if (tier != nullptr) bytes_read = tier->BytesRead();
      }
      ApplyItem(replayer, share, share.items[j]);
      if (tier == nullptr) continue;
      const uint64_t before = std::exchange(bytes_read, tier->BytesRead());
      if (bytes_read - before < kLargeValueBytes) continue;
      GroupByKey(std::span(share.items).subspan(j + 1));
      replayer.cold_prefetcher().ForgetWindow();
      tier = nullptr;
    }
  }
}

bool ReplayWorker::Stops() const {
  return failed() || (progress_ != nullptr && progress_->cancelled.load(std::memory_order_relaxed));
}

// After an error nothing more is applied, but every rendezvous is still kept: others wait there.
void ReplayWorker::ApplyItem(Replayer& replayer, const ReplayShare& share, const ReplayItem& item) {
  if (item.rendezvous != nullptr && !item.rendezvous->Arrive()) return item.rendezvous->Await();
  if (!Stops()) {
    if (Status applied = replayer.Replay(item.database, item.command, item.logged_ms); !applied) {
      outcome_ = share.failures->Judge(applied.error(), item.command.args,
                                       sources_[share.batch->source].path, item.offset);
      if (!outcome_) failed_.store(true, std::memory_order_relaxed);
    }
  }
  if (item.rendezvous != nullptr) item.rendezvous->Release();
}

}  // namespace holdfast
