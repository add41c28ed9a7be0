#include "server/cluster/embed/role_callbacks.h"

#include <deque>
#include <optional>
#include <utility>

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::cluster {

class RoleCallbacks::Queue {
 public:
  Queue(std::function<void(uint64_t)> on_leader, std::function<void()> on_follower)
      : on_leader_(std::move(on_leader)), on_follower_(std::move(on_follower)) {}

  void Post(uint64_t term, bool is_last) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    if (finishing_) return;
    finishing_ = is_last;
    if (newest_term_ != 0 && term != newest_term_) terms_.push_back(0);
    if (term != 0 && term != newest_term_) terms_.push_back(term);
    newest_term_ = term;
    changed_.NotifyAll();
  }
  void Cancel() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    finishing_ = true;
    terms_.clear();
    changed_.NotifyAll();
  }
  void Run() HF_EXCLUDES(mutex_) {
    NameThisThread("role");
    while (const std::optional<uint64_t> term = Take()) {
      if (*term != 0 && on_leader_) on_leader_(*term);
      if (*term == 0 && on_follower_) on_follower_();
    }
  }
  void AwaitEnd() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    while (!ended_) changed_.Wait(mutex_);
  }

 private:
  std::optional<uint64_t> Take() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    while (terms_.empty() && !finishing_) changed_.Wait(mutex_);
    if (terms_.empty()) {
      ended_ = true;
      changed_.NotifyAll();
      return std::nullopt;
    }
    const uint64_t term = terms_.front();
    terms_.pop_front();
    return term;
  }

  const std::function<void(uint64_t)> on_leader_;
  const std::function<void()> on_follower_;
  Mutex mutex_;
  CondVar changed_;
  std::deque<uint64_t> terms_ HF_GUARDED_BY(mutex_);  // 0 stands for a call of on_follower.
  uint64_t newest_term_ HF_GUARDED_BY(mutex_) = 0;
  bool finishing_ HF_GUARDED_BY(mutex_) = false;
  bool ended_ HF_GUARDED_BY(mutex_) = false;
};

RoleCallbacks::RoleCallbacks(std::function<void(uint64_t)> on_leader,
                             std::function<void()> on_follower)
    : queue_(std::make_shared<Queue>(std::move(on_leader), std::move(on_follower))) {}

RoleCallbacks::~RoleCallbacks() {
  Finish();
  if (thread_.get_id() == std::this_thread::get_id()) thread_.detach();
  if (thread_.joinable()) thread_.join();
}

Status RoleCallbacks::Start() {
  return StartThread(thread_, [queue = queue_] { queue->Run(); });
}

void RoleCallbacks::Post(uint64_t term) { queue_->Post(term, false); }

void RoleCallbacks::Cancel() { queue_->Cancel(); }

void RoleCallbacks::Finish() {
  queue_->Post(0, true);
  if (thread_.joinable() && thread_.get_id() != std::this_thread::get_id()) queue_->AwaitEnd();
}

}  // namespace holdfast::cluster
