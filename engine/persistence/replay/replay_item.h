// These plain values describe the work that a worker of a parallel replay receives.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/execution/state/prepared_command.h"

namespace holdfast {

class ReplayFailures;

// Several workers meet at it; the last to arrive runs the command, the others wait for that.
class Rendezvous {
 public:
  explicit Rendezvous(size_t parties) : missing_(parties) {}
  // True for the one that is to run the command; it then calls Release.
  bool Arrive();
  void Release();
  void Await();

 private:
  std::atomic<size_t> missing_;
  std::atomic<bool> released_{false};
};

struct ReplayItem {
  PreparedCommand command;
  int database = 0;
  uint64_t offset = 0;                     // of its group, for errors
  UnixMs logged_ms = 0;                    // 0: not known
  std::shared_ptr<Rendezvous> rendezvous;  // null: this worker's alone
};

// One batch's commands for one worker. The batch owns the bytes that they point into.
struct ReplayShare {
  std::shared_ptr<const aof::LogBatch> batch;
  std::vector<ReplayItem> items;
  ReplayFailures* failures = nullptr;  // decides whether replay goes on after a command fails
};

}  // namespace holdfast
