// Lets a test wait until a thread that it has started is blocked. A fixed pause would be too short
// on a busy machine, and the test would then prove nothing. It reads the thread's state from /proc,
// so it needs Linux.
#pragma once

#include <unistd.h>

#include <atomic>
#include <fstream>
#include <string>
#include <thread>

namespace holdfast::sim {

class WaitingThread {
 public:
  // By the thread itself, right before the call that is to wait.
  void Begin() { id_.store(::gettid(), std::memory_order_release); }
  // By the test: until the thread sleeps, or has ended because nothing made it wait.
  void AwaitSleep() const {
    while (Runs()) std::this_thread::yield();
  }

 private:
  bool Runs() const {
    const pid_t id = id_.load(std::memory_order_acquire);
    if (id == 0) return true;
    std::ifstream file("/proc/self/task/" + std::to_string(id) + "/stat");
    std::string text;  // number (name) state ...
    if (!std::getline(file, text)) return false;
    return text.at(text.rfind(')') + 2) != 'S';
  }

  std::atomic<pid_t> id_{0};
};

}  // namespace holdfast::sim
