#include "snapshot/env/low_priority.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::snapshot {
namespace {

// Of a busy core it gets a tenth of what a thread of normal priority gets: it is never starved.
constexpr int kLowered = 10;
constexpr int kLowest = 19;

// Lowers whoever calls; no more than one system call, as a child of a process with threads may do.
int64_t Lower(int priority) { return syscall(SYS_setpriority, PRIO_PROCESS, 0, priority); }

// A filter of system calls may end a process for this one: SystemCallFilter=~@resources of a
// systemd unit, which Debian's for Redis has. Nobody can ask a filter, so a child tries.
bool FilterAllowsLowering(int priority) {
  if (prctl(PR_GET_SECCOMP) == 0) return true;
  const int64_t child =
      syscall(SYS_clone, 0, nullptr, nullptr, nullptr, nullptr);  // runs no handlers
  if (child == 0) {
    syscall(SYS_prctl, PR_SET_DUMPABLE, 0);  // its end leaves no core
    Lower(priority);
    syscall(SYS_exit_group, 0);
  }
  int status = 0;
  while (child > 0 && waitpid(static_cast<pid_t>(child), &status, __WALL) < 0 && errno == EINTR) {
  }
  return child > 0 && WIFEXITED(status);
}

class CompactionListener : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "holdfast::CompactionListener"; }
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    [[maybe_unused]] thread_local const bool kOnce = (LowerThisThread(), true);
  }
};

}  // namespace

// Linux has a niceness for each thread: 0 is the one that calls.
void LowerThisThread() {
  const int lowered = std::min(getpriority(PRIO_PROCESS, 0) + kLowered, kLowest);
  static const bool kAllowed = FilterAllowsLowering(lowered);
  if (kAllowed) Lower(lowered);
}

std::shared_ptr<rocksdb::EventListener> LowersCompactions() {
  return std::make_shared<CompactionListener>();
}

LowPriorityThread::LowPriorityThread() : thread_(NewThread([this] { Loop(); })) {}

LowPriorityThread::~LowPriorityThread() {
  {
    const std::lock_guard lock(mutex_);
    HF_CHECK(work_ == nullptr);
    stop_ = true;
  }
  wake_.notify_all();
  thread_.join();
}

void LowPriorityThread::Run(const std::function<void()>& work) {
  std::unique_lock lock(mutex_);
  wake_.wait(lock, [this] { return work_ == nullptr; });
  work_ = &work;
  wake_.notify_all();
  wake_.wait(lock, [&] { return work_ != &work; });
}

void LowPriorityThread::Loop() {
  NameThisThread("cold-build");
  LowerThisThread();
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stop_ || work_ != nullptr; });
    if (stop_) return;
    lock.unlock();
    (*work_)();
    lock.lock();
    work_ = nullptr;
    wake_.notify_all();
  }
}

}  // namespace holdfast::snapshot
