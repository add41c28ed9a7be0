// Lends Executors to callers that have none. An embedded session holds only its state, and borrows
// an Executor for each call. So their number depends on the concurrent calls, and not on the number
// of sessions. Any thread may call the pool.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>

#include "engine/execution/executor.h"

namespace holdfast {

class ExecutorPool {
 private:
  struct alignas(64) PoolEntry {
    std::atomic<bool> taken{false};
    std::unique_ptr<Executor> executor;  // made when it is first needed; the taker's
  };

 public:
  // More calls at once wait for each other: processors are fewer, and so are the log's slots.
  static constexpr size_t kEntries = 64;

  // `execution` outlives what is lent.
  explicit ExecutorPool(Execution& execution) : execution_(execution) {}
  ExecutorPool(const ExecutorPool&) = delete;
  ExecutorPool& operator=(const ExecutorPool&) = delete;

  // An Executor, until this ends; nothing, if the pool was closed.
  class Loan {
   public:
    Loan(ExecutorPool& pool, PoolEntry* entry) : pool_(pool), entry_(entry) {}
    ~Loan() {
      if (entry_ != nullptr) pool_.GiveBack(*entry_);
    }
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;
    explicit operator bool() const { return entry_ != nullptr; }
    Executor* operator->() const { return entry_->executor.get(); }

   private:
    ExecutorPool& pool_;
    PoolEntry* const entry_;
  };
  // Waits while all are out. To be kept for no longer than a command runs: who waits for something
  // that another caller does gives it back first. `last` is the borrower's own, 0 at first: it
  // finds its way back to the memory that it used before.
  Loan Borrow(size_t& last);

  // Lends no more and returns when everything was given back and is gone. Once.
  void Close();

 private:
  PoolEntry* TakeAny(size_t& last);
  void GiveBack(PoolEntry& entry);

  Execution& execution_;
  std::array<PoolEntry, kEntries> entries_;
  std::atomic<size_t> waiting_{0};
  std::mutex mutex_;
  std::condition_variable given_back_;
  bool closed_ = false;  // under mutex_
};

}  // namespace holdfast
