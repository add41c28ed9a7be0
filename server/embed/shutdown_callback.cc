#include "server/embed/shutdown_callback.h"

#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::server {

class ShutdownCallback::Requests {
 public:
  void Add() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    pending_ = true;
    changed_.NotifyOne();
  }
  void Close() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    closed_ = true;
    changed_.NotifyOne();
  }
  // Waits for a request. Returns false after Close.
  bool Take() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    while (!pending_ && !closed_) changed_.Wait(mutex_);
    pending_ = false;
    return !closed_;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  bool pending_ HF_GUARDED_BY(mutex_) = false;
  bool closed_ HF_GUARDED_BY(mutex_) = false;
};

ShutdownCallback::~ShutdownCallback() {
  if (!thread_.joinable()) return;
  requests_->Close();
  if (thread_.get_id() == std::this_thread::get_id()) {
    thread_.detach();
  } else {
    thread_.join();
  }
}

Status ShutdownCallback::Start(std::function<void()> function) {
  HF_CHECK(function && requests_ == nullptr);
  requests_ = std::make_shared<Requests>();
  return StartThread(thread_, [requests = requests_, function = std::move(function)] {
    NameThisThread("shutdown");
    while (requests->Take()) function();
  });
}

bool ShutdownCallback::RequestShutdown() {
  if (requests_ == nullptr) return false;
  requests_->Add();
  return true;
}

}  // namespace holdfast::server
