// A module that crashes the server while it is being loaded, in the way that its argument names.
// tests/crash/crash_report_test.py compiles and loads it.
#include <sys/mman.h>

#include <csignal>
#include <cstddef>
#include <stdexcept>
#include <string_view>
#include <thread>

#include "holdfast/check.h"
#include "holdfast/module.h"

namespace crashing {

int Recurse(int depth) {
  volatile char frame[256] = {};
  return depth < 0 ? 0 : Recurse(depth + 1) + frame[0];
}

// The test sends SIGTRAP to the thread whose stack is to overflow. The threads of the store
// block most other signals.
void OverflowOnSignal() {
  static_cast<void>(std::signal(SIGTRAP, [](int) { Recurse(0); }));
}

int Read(int protection, int flags, int file) {
  return *static_cast<volatile int*>(::mmap(nullptr, sizeof(int), protection, flags, file, 0));
}

int Crash(std::string_view how) {
  if (how == "segv") return Read(PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1);
  if (how == "bus") return Read(PROT_READ, MAP_SHARED, ::memfd_create("empty", 0));
  if (how == "fpe") return std::raise(SIGFPE);
  if (how == "ill") return std::raise(SIGILL);
  if (how == "throw") throw std::runtime_error("thrown by the module");
  if (how == "own-thread") std::thread([] { Recurse(0); }).join();
  if (how == "on-signal") OverflowOnSignal();
  HF_CHECK(how != "check");
  return 0;
}

}  // namespace crashing

int hf_module_load(const hf_module_api* api, hf_module* self, const hf_text* args, size_t count) {
  api->describe(self, "crashing", 1);
  return count == 1 ? crashing::Crash({args[0].bytes, args[0].length}) : 1;
}
