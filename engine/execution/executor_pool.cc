#include "engine/execution/executor_pool.h"

#include "holdfast/check.h"

namespace holdfast {
namespace {

bool Take(std::atomic<bool>& taken) {
  return !taken.load(std::memory_order_seq_cst) && !taken.exchange(true, std::memory_order_seq_cst);
}

}  // namespace

// The lowest first, after the borrower's last one: so no more are made than are needed at once.
ExecutorPool::PoolEntry* ExecutorPool::TakeAny(size_t& last) {
  if (Take(entries_[last].taken)) [[likely]]
    return &entries_[last];
  for (size_t i = 0; i < kEntries; ++i) {
    if (!Take(entries_[i].taken)) continue;
    last = i;
    return &entries_[i];
  }
  return nullptr;
}

// Who waits says so before it looks for the last time, who gives back looks for waiters afterwards:
// one of the two sees the other.
ExecutorPool::Loan ExecutorPool::Borrow(size_t& last) {
  HF_CHECK(last < kEntries);
  PoolEntry* entry = TakeAny(last);
  if (entry == nullptr) [[unlikely]] {
    std::unique_lock lock(mutex_);
    waiting_.fetch_add(1, std::memory_order_seq_cst);
    given_back_.wait(lock, [&] { return closed_ || (entry = TakeAny(last)) != nullptr; });
    waiting_.fetch_sub(1, std::memory_order_relaxed);
  }
  if (entry != nullptr && entry->executor == nullptr) [[unlikely]]
    entry->executor = std::make_unique<Executor>(execution_);
  return {*this, entry};
}

void ExecutorPool::GiveBack(PoolEntry& entry) {
  entry.taken.store(false, std::memory_order_seq_cst);
  if (waiting_.load(std::memory_order_seq_cst) == 0) [[likely]]
    return;
  const std::lock_guard lock(mutex_);
  if (closed_) {
    given_back_.notify_all();  // Close waits for a certain one
  } else {
    given_back_.notify_one();
  }
}

// It takes every entry and keeps it.
void ExecutorPool::Close() {
  std::unique_lock lock(mutex_);
  HF_CHECK(!closed_);
  closed_ = true;
  given_back_.notify_all();
  waiting_.fetch_add(1, std::memory_order_seq_cst);
  for (PoolEntry& entry : entries_) {
    given_back_.wait(lock, [&] { return Take(entry.taken); });
    entry.executor.reset();
  }
  waiting_.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace holdfast
