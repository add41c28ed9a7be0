// The stores, waits and faults that the tests of batches, streams and subscriptions share.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/db.h"
#include "tests/sim/quiet_fork.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {

// Opens a store that persists nothing. With `spill`, its cold tier is in a temporary directory.
inline std::unique_ptr<Db> OpenTransient(std::string_view eviction_action, Settings settings = {}) {
  settings.emplace_back("eviction-action", eviction_action);
  settings.emplace_back("enable-debug-command", "local");
  auto db = Db::Open({.directory = "", .settings = std::move(settings)});
  HF_CHECK(db.has_value());
  return *std::move(db);
}

inline uint64_t InfoNumber(DbSession& session, const std::string& field) {
  const std::string info = Execute(session, "INFO everything");
  const size_t at = info.find("\n" + field + ":");
  HF_CHECK(at != std::string::npos);
  return std::stoull(info.substr(at + field.size() + 2));
}

inline bool OneClientBlocks(DbSession& observer) {
  return Eventually([&] { return Execute(observer, "CLIENT LIST").contains("flags=b"); });
}

// The disk fails for good when the log is synced with the word "unsaved" in it. That is after the
// write has passed admission, which would refuse it.
inline void FailOnUnsavedWrite(sim::SimulatedFileSystem& disk) {
  disk.set_before_sync([&disk](const std::string&) {
    if (disk.Contents("/data/appendonlydir/appendonly.aof.1.incr.aof")->contains("unsaved"))
      disk.FailAt({.calls = sim::kSync | sim::kOpen, .for_ever = true});
  });
}

inline bool HoldsInForkedChild(const std::function<bool()>& check) {
  constexpr unsigned kHangSeconds = 60;
  const pid_t child = sim::QuietFork();
  if (child == 0) {
    alarm(kHangSeconds);
    _exit(check() ? 0 : 1);
  }
  int status = 0;
  return waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

}  // namespace holdfast::engine_test
