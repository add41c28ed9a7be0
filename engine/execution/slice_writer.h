// The state and the steps that PrimaryWriter and IncomingCommands share. Both apply commands from
// another server to a store that is serving, and log their effects. They work in slices: a few
// commands that are admitted together, and whose cold keys are read together.
//
// One thread at a time uses an object. A slice lasts from `thread.BeginTurn()` to EndSlice, and the
// methods are called without shard locks. A failed read is reported when its command runs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "aof/write/log_front.h"
#include "aof/write/place_claim.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/session/session.h"

namespace holdfast {

struct SliceWriter : BackgroundWriter {
  struct DiskAnswer {
    aof::AdmissionState state = aof::AdmissionState::kOpen;
    std::string refusal;  // With kRefused, this is the error that a client would get.
  };

  explicit SliceWriter(Execution& execution);

  // Asks the log and the disk limits whether they accept a slice, and claims `log_bytes` in the
  // log. A slice that only `frees` space may pass a full disk, as the deletions of a client do.
  DiskAnswer AskDisk(bool frees, uint64_t log_bytes);
  // Reads the cold keys of the commands, and pins them until EndSlice. `database_of` is given the
  // index of a command.
  void ReadAhead(std::span<const PreparedCommand> slice,
                 const std::function<uint32_t(size_t)>& database_of, bool skips_overwrites);
  void EndSlice();

  commands::Session session;
  aof::PlaceClaim claim;
};

}  // namespace holdfast
