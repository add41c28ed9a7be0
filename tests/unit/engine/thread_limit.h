// Limits the number of new threads, as `ulimit -u` or a container's process limit would. Tests that
// run as root cannot set those limits. Only one object may exist at a time.
#pragma once

namespace holdfast::engine_test {

class ThreadLimit {
 public:
  // While this lives the process may have so many threads more than it has now.
  explicit ThreadLimit(int more);
  ~ThreadLimit();
  ThreadLimit(const ThreadLimit&) = delete;
  ThreadLimit& operator=(const ThreadLimit&) = delete;
};

}  // namespace holdfast::engine_test
