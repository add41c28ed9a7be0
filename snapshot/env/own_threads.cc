#include "snapshot/env/own_threads.h"

#include <algorithm>
#include <array>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::snapshot {
namespace {

struct Job {
  void (*run)(void*);
  void* argument;
  void* tag;
  void (*dropped)(void*);        // instead of `run`; may be null
  std::atomic<int64_t>* cpu_ns;  // may be null
};

// The threads of one priority. The first is there from the start, or work might find none; others
// are made when there is work for them, if the system has some.
class Workers {
 public:
  ~Workers() {
    {
      const std::lock_guard lock(mutex_);
      HF_CHECK(jobs_.empty());  // RocksDB waits for its jobs or takes them back
      stop_ = true;
    }
    wake_.notify_all();
    for (std::thread& thread : threads_) thread.join();
  }

  void Add(const Job& job) {
    const std::lock_guard lock(mutex_);
    HF_CHECK(most_ > 0);  // or it would never run
    jobs_.push_back(job);
    std::thread another;
    const bool wanted = idle_ < jobs_.size() && threads_.size() < most_;
    if (wanted && StartThread(another, [this] { Loop(); })) threads_.push_back(std::move(another));
    wake_.notify_one();
  }
  // Those that have not begun.
  int Drop(const void* tag) {
    std::vector<Job> dropped;
    {
      const std::lock_guard lock(mutex_);
      const auto kept = std::stable_partition(jobs_.begin(), jobs_.end(),
                                              [tag](const Job& job) { return job.tag != tag; });
      dropped.assign(kept, jobs_.end());
      jobs_.erase(kept, jobs_.end());
    }
    for (const Job& job : dropped) {
      if (job.dropped != nullptr) job.dropped(job.argument);
    }
    return static_cast<int>(dropped.size());
  }
  void AwaitRest() {
    std::unique_lock lock(mutex_);
    rested_.wait(lock, [this] { return jobs_.empty() && idle_ == threads_.size(); });
  }
  size_t waiting() const {
    const std::lock_guard lock(mutex_);
    return jobs_.size();
  }
  size_t most() const {
    const std::lock_guard lock(mutex_);
    return most_;
  }
  void AllowAtLeast(size_t threads) {
    const std::lock_guard lock(mutex_);
    most_ = std::max(most_, threads);
    if (threads_.empty() && most_ > 0) threads_.push_back(NewThread([this] { Loop(); }));
  }

 private:
  void Loop() {
    NameThisThread("cold-jobs");
    std::unique_lock lock(mutex_);
    while (true) {
      ++idle_;
      rested_.notify_all();
      wake_.wait(lock, [this] { return stop_ || !jobs_.empty(); });
      HF_CHECK(idle_ > 0);
      --idle_;
      if (jobs_.empty()) return;
      const Job job = jobs_.front();
      jobs_.pop_front();
      lock.unlock();
      const int64_t before_ns = ThreadCpuNs();
      job.run(job.argument);
      if (job.cpu_ns != nullptr) job.cpu_ns->fetch_add(ThreadCpuNs() - before_ns);
      lock.lock();
    }
  }

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::condition_variable rested_;
  std::deque<Job> jobs_;
  std::vector<std::thread> threads_;
  size_t idle_ = 0;
  // RocksDB asks for as many as it wants. Where it has none of the lowest priority it merges into
  // the last level on several threads of the next one: a long compaction does not hold up the rest.
  size_t most_ = 0;
  bool stop_ = false;
};

class EnvWithOwnThreads final : public rocksdb::EnvWrapper {
 public:
  EnvWithOwnThreads(std::unique_ptr<rocksdb::Env> env, std::atomic<int64_t>* cpu_ns)
      : EnvWrapper(std::move(env)), cpu_ns_(cpu_ns) {
    // By default a wrapper reaches files through RocksDB's old interface, which drops the options
    // of a read. See cached_reads.h for why they matter.
    file_system_ = target()->GetFileSystem();
    for (const Priority used : {HIGH, LOW}) Of(used).AllowAtLeast(1);
  }

  void Schedule(void (*run)(void*), void* argument, Priority priority, void* tag,
                void (*dropped)(void*)) override {
    Of(priority).Add({run, argument, tag, dropped, cpu_ns_});
  }
  // It waits for the jobs. BackgroundErrors keeps RocksDB from starting a thread for a recovery.
  void WaitForJoin() override {
    for (Workers& workers : workers_) workers.AwaitRest();
  }
  int UnSchedule(void* tag, Priority priority) override { return Of(priority).Drop(tag); }
  unsigned int GetThreadPoolQueueLen(Priority priority) const override {
    return static_cast<unsigned>(Of(priority).waiting());
  }
  void SetBackgroundThreads(int number, Priority priority) override {
    IncBackgroundThreadsIfNeeded(number, priority);
  }
  int GetBackgroundThreads(Priority priority) override {
    return static_cast<int>(Of(priority).most());
  }
  void IncBackgroundThreadsIfNeeded(int number, Priority priority) override {
    Of(priority).AllowAtLeast(static_cast<size_t>(std::max(number, 0)));
  }
  int ReserveThreads(int, Priority) override { return 0; }
  int ReleaseThreads(int, Priority) override { return 0; }

 private:
  Workers& Of(Priority priority) { return workers_[priority]; }
  const Workers& Of(Priority priority) const { return workers_[priority]; }

  std::atomic<int64_t>* const cpu_ns_;
  std::array<Workers, TOTAL> workers_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> WithOwnThreads(std::unique_ptr<rocksdb::Env> env,
                                             std::atomic<int64_t>* cpu_ns) {
  return std::make_unique<EnvWithOwnThreads>(std::move(env), cpu_ns);
}

}  // namespace holdfast::snapshot
