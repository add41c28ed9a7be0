// fork() for tests whose child allocates memory while the parent has other threads.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <thread>

namespace holdfast::sim {

// Returns true if a thread other than the caller is running or waits uninterruptibly.
inline bool OtherThreadsRun() {
  const std::string self = std::to_string(gettid());
  std::error_code error;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task", error)) {
    std::string line;
    std::getline(std::ifstream(thread.path() / "stat"), line);
    if (thread.path().filename() != self && (line.contains(") R ") || line.contains(") D ")))
      return true;
  }
  return false;
}

// Unlike glibc's allocator, that of GCC 12's ASan does not take its locks around fork(). A new
// thread holds them while it fills its caches, and a child that inherits a held lock hangs in
// malloc. So under ASan this waits until the other threads sleep.
inline pid_t QuietFork() {
#ifdef __SANITIZE_ADDRESS__
  constexpr int kQuietLooks = 5;
  constexpr int kMostLooks = 5000;
  for (int look = 0, quiet = 0; quiet < kQuietLooks && look < kMostLooks; ++look) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    quiet = OtherThreadsRun() ? 0 : quiet + 1;
  }
#endif
  return fork();
}

}  // namespace holdfast::sim
