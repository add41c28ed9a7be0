// Measures the work that a replay would have to repeat and that the size of the log does not show:
// the values that the commands needed from the cold tier, and the time of slow write commands.
//
// The SavePolicy owns it. It takes no shard lock and cannot fail.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/persistence/replay/replay_estimate.h"

namespace holdfast {

class ColdTier;
class Core;

class ReplayMeter {
 public:
  // The counters at one moment.
  struct Reading {
    struct Command {
      uint64_t calls = 0;
      uint64_t nanoseconds = 0;
    };
    uint64_t loaded_bytes = 0;
    uint64_t spilled_bytes = 0;
    uint64_t dropped_bytes = 0;
    std::vector<Command> commands;  // by CommandEntry::index
  };

  explicit ReplayMeter(Core& core) : core_(core) {}

  // `tier` may be null.
  Reading Read(const ColdTier* tier) const;
  // A snapshot that began at this reading has replaced the log.
  void Restart(Reading reading);
  // Everything since then, except for the bytes and the changes of the log itself.
  LogLength SinceCut(const ColdTier* tier) const;

 private:
  Core& core_;
  Reading at_cut_;
};

}  // namespace holdfast
