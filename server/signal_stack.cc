#include "server/signal_stack.h"

#include <dlfcn.h>
#include <pthread.h>
#include <sys/mman.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <new>

namespace holdfast::server {
namespace {

// It holds the report and a nested signal. The pages take no memory until a handler runs on them.
constexpr size_t kSignalStackBytes = size_t{128} << 10;

}  // namespace

SignalStack::SignalStack() {
#ifndef HF_SANITIZED
  void* const memory = ::mmap(nullptr, kSignalStackBytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return;
  memory_ = memory;
  const stack_t stack{.ss_sp = memory_, .ss_flags = 0, .ss_size = kSignalStackBytes};
  ::sigaltstack(&stack, nullptr);
#endif
}

SignalStack::~SignalStack() {
  if (memory_ == nullptr) return;
  const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  if (::sigaltstack(&none, nullptr) == 0) ::munmap(memory_, kSignalStackBytes);
}

}  // namespace holdfast::server

#ifndef HF_SANITIZED
namespace {

struct ThreadStart {
  void* (*run)(void*);
  void* argument;
};

void* RunWithSignalStack(void* given) {
  const ThreadStart start = *static_cast<ThreadStart*>(given);
  delete static_cast<ThreadStart*>(given);
  const holdfast::server::SignalStack stack;
  return start.run(start.argument);
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): it replaces the function of the C library
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) noexcept {
  static const auto kCreate =
      reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  auto* const start = new (std::nothrow) ThreadStart{run, argument};
  if (start == nullptr) return EAGAIN;
  const int error = kCreate(thread, attributes, RunWithSignalStack, start);
  if (error != 0) delete start;
  return error;
}
#endif
