#include "engine/support/in_parallel.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

Status ForEachInParallel(size_t count, size_t threads, const std::function<Status(size_t)>& work) {
  HF_CHECK(threads > 0);
  std::atomic<size_t> next{0};
  Mutex mutex;  // It protects the next two.
  size_t first_failed = count;
  Status outcome;
  const auto run = [&] {
    for (size_t number = next++; number < count; number = next++) {
      Status done = work(number);
      if (done) continue;
      next = count;
      const MutexLock lock(mutex);
      if (number > first_failed) continue;
      first_failed = number;
      outcome = std::move(done);
    }
  };
  {
    std::vector<std::jthread> others(std::clamp<size_t>(count, 1, threads) - 1);
    const auto help = [&run] {
      NameThisThread("file-calls");
      run();
    };
    for (std::jthread& thread : others) static_cast<void>(StartThread(thread, help));
    run();
  }
  return outcome;
}

}  // namespace holdfast
