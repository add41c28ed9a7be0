#include "tests/unit/engine/thread_limit.h"

#include <dlfcn.h>
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <memory>

namespace {

constexpr int64_t kNoLimit = int64_t{1} << 40;

// Of threads that may be started still.
std::atomic<int64_t>& Left() {
  static std::atomic<int64_t> left{kNoLimit};
  return left;
}

struct Started {
  void* (*run)(void*);
  void* argument;
};

void* Run(void* given) {
  const std::unique_ptr<const Started> started(static_cast<Started*>(given));
  void* const result = started->run(started->argument);
  Left().fetch_add(1);
  return result;
}

}  // namespace

// A sanitizer must see every thread start. Clang links its runtime into the program, where
// RTLD_NEXT does not find it.
extern "C" [[gnu::weak]] decltype(pthread_create) SanitizersPthreadCreate __asm__(
    "__interceptor_pthread_create");

// In the place of the C library's, for all of this program.
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) noexcept {
  static auto* const kNext =
      SanitizersPthreadCreate != nullptr
          ? SanitizersPthreadCreate
          : reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  auto started = std::make_unique<Started>(run, argument);
  const bool refused = Left().fetch_sub(1) <= 0;
  const int error = refused ? EAGAIN : kNext(thread, attributes, Run, started.get());
  if (error == 0) {
    static_cast<void>(started.release());
  } else {
    Left().fetch_add(1);
  }
  return error;
}

namespace holdfast::engine_test {

ThreadLimit::ThreadLimit(int more) { Left().store(more); }
ThreadLimit::~ThreadLimit() { Left().store(kNoLimit); }

}  // namespace holdfast::engine_test
