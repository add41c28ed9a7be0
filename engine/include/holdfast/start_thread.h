// Starts threads, which can fail under `ulimit -u` or a container's process limit. std::thread then
// throws, and an uncaught exception ends the process. Any thread may call these functions.
#pragma once

#include <csignal>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "holdfast/result.h"

namespace holdfast {

inline std::unexpected<Error> NoThread(const std::system_error& thrown) {
  return MakeError(ErrorCode::kIoError,
                   std::string("cannot start another thread: ") + thrown.code().message());
}

// Blocks all asynchronous signals in the calling thread while it exists. A thread that is started
// meanwhile inherits the mask, so the host program's handlers never run on it. The signals of a
// crash are not blocked, because the kernel would then end the process without calling a handler.
class BlockedSignals {
 public:
  BlockedSignals();
  ~BlockedSignals();
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t previous_;
};

// Every thread of the library starts here. It throws as the constructor of std::thread does.
template <typename Thread = std::thread, typename Run>
Thread NewThread(Run&& run) {
  const BlockedSignals blocked;
  return Thread(std::forward<Run>(run));
}

// `thread` runs `run`, or is as it was.
template <typename Thread, typename Run>
Status StartThread(Thread& thread, Run&& run) {
  try {
    thread = NewThread<Thread>(std::forward<Run>(run));
    return {};
  } catch (const std::system_error& thrown) {
    return NoThread(thrown);
  }
}

// For who starts many, one after the other: the first that there is none for ends `make`, whose
// destructors end the others.
template <typename Make>
auto WithThreads(Make&& make) -> decltype(make()) {
  try {
    return std::forward<Make>(make)();
  } catch (const std::system_error& thrown) {
    return NoThread(thrown);
  }
}

}  // namespace holdfast
