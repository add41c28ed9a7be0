#include "holdfast/thread_stack.h"

#include <pthread.h>

#include <cstdint>
#include <system_error>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"

namespace holdfast {
namespace {

struct StackBounds {
  uintptr_t lowest = 0;
  size_t bytes = 0;
};

StackBounds ReadStackBounds() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return {};
  void* lowest = nullptr;
  size_t bytes = 0;
  const bool known = pthread_attr_getstack(&attributes, &lowest, &bytes) == 0;
  pthread_attr_destroy(&attributes);
  if (!known) return {};
  return {.lowest = reinterpret_cast<uintptr_t>(lowest), .bytes = bytes};
}

void* RunStackWork(void* work) {
  (*static_cast<std::function<void()>*>(work))();
  return nullptr;
}

}  // namespace

size_t StackBytesLeft() {
  static thread_local const StackBounds kBounds = ReadStackBounds();
  // The difference wraps around for an address below the stack.
  const size_t left = reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) - kBounds.lowest;
  return left < kBounds.bytes ? left : 0;
}

Status RunOnLargeStack(std::function<void()> work) {
  pthread_attr_t attributes;
  HF_CHECK(pthread_attr_init(&attributes) == 0);
  HF_CHECK(pthread_attr_setstacksize(&attributes, kLargeStackBytes) == 0);
  pthread_t thread;
  const int failure = [&] {
    const BlockedSignals blocked;
    return pthread_create(&thread, &attributes, RunStackWork, &work);
  }();
  pthread_attr_destroy(&attributes);
  if (failure != 0) return NoThread(std::system_error(failure, std::generic_category()));
  HF_CHECK(pthread_join(thread, nullptr) == 0);
  return {};
}

void UseLargeStacksByDefault() {
  pthread_attr_t attributes;
  if (pthread_getattr_default_np(&attributes) != 0) return;
  size_t bytes = 0;
  HF_CHECK(pthread_attr_getstacksize(&attributes, &bytes) == 0);
  if (bytes < kLargeStackBytes && pthread_attr_setstacksize(&attributes, kLargeStackBytes) == 0)
    static_cast<void>(pthread_setattr_default_np(&attributes));
  pthread_attr_destroy(&attributes);
}

}  // namespace holdfast
