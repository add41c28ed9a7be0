#include "snapshot/env/timer_thread.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::snapshot {
namespace {

constexpr auto kLook = std::chrono::microseconds(50);
constexpr int kMostLooks = 2000;  // a thread that runs on is not the timer

// It runs, or waits for a core: it may have the lock. Its line begins "7 (hf-cold-timer) R".
bool IsAwakeTimer(const std::filesystem::path& thread) {
  std::string line;
  std::getline(std::ifstream(thread / "stat"), line);
  return line.contains("(hf-" + std::string(TimerThread::kName) + ") R");
}

void AwaitSleepingTimer() {
  std::error_code error;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task", error)) {
    for (int look = 0; look < kMostLooks && IsAwakeTimer(thread.path()); ++look)
      std::this_thread::sleep_for(kLook);
  }
}

// Exit handlers and forks are the process's, so this is as well.
struct Process {
  Process() {
    HF_CHECK(on_exit(AtExit, this) == 0);
    HF_CHECK(pthread_atfork(AwaitSleepingTimer, nullptr, nullptr) == 0);
  }
  static void AtExit(int status, void* process) {
    const Process& self = *static_cast<const Process*>(process);
    if (self.databases.load(std::memory_order_relaxed) == 0 || self.id == getpid()) return;
    std::fflush(nullptr);
    _exit(status);
  }

  std::atomic<pid_t> id{getpid()};  // This process has started the timer.
  std::atomic<int> databases{0};    // in a forked child: with those that were open at the fork
};

// First called when a database has been opened: handlers run in reverse.
Process& ThisProcess() {
  static Process process;
  return process;
}

// To open a database RocksDB starts its timer and 15 threads that look at tables, and ends the
// process where it cannot. Some more must be left: the allocator may start its own just then, and
// the system still counts threads that have ended a moment ago.
Status CheckThreads() {
  constexpr size_t kMost = 24;
  std::atomic<bool> over{false};
  std::vector<std::thread> threads;
  const Status started = WithThreads([&]() -> Status {
    while (threads.size() < kMost) threads.push_back(NewThread([&over] { over.wait(false); }));
    return {};
  });
  over.store(true);
  over.notify_all();
  for (std::thread& thread : threads) thread.join();
  return started;
}

}  // namespace

TimerThread::~TimerThread() {
  if (open_) HF_CHECK(ThisProcess().databases.fetch_sub(1, std::memory_order_relaxed) > 0);
}

// The timer inherits its name from the thread that opens the first database.
rocksdb::Status TimerThread::Open(const std::function<rocksdb::Status()>& open) {
  HF_CHECK(!open_);
  rocksdb::Status status;
  std::thread opener;
  Status started = CheckThreads();
  if (started) {
    started = StartThread(opener, [&] {
      NameThisThread(kName);
      status = open();
    });
  }
  if (!started) return rocksdb::Status::Aborted(started.error().message);
  opener.join();
  open_ = status.ok();
  if (open_ && ThisProcess().databases.fetch_add(1, std::memory_order_relaxed) == 0)
    ThisProcess().id = getpid();
  return status;
}

}  // namespace holdfast::snapshot
