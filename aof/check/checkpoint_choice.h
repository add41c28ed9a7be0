// Chooses and reads the checkpoint that aof-check takes the data set of a standalone store from. A
// sound checkpoint with a whole log loses nothing, so it is preferred even if it is an older one.
// Otherwise the choice is the newest checkpoint whose keys can be salvaged.
//
// The checker owns a chooser for one call, and one thread uses it. The error is kCorruption if no
// checkpoint can be used in the way that the options ask for, and it says what to do.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "aof/check/checker.h"
#include "aof/check/checkpoint_check.h"
#include "aof/check/data_sink.h"
#include "aof/check/start_forecast.h"

namespace holdfast::aof {

struct CheckpointChoice {
  std::string path;
  uint64_t first_frame = 1;  // The log that follows it begins with this frame.
  uint64_t keys = 0;
  uint32_t highest_database = 0;
  std::string damage;  // This says why it needs a salvage, and is empty if it needs none.
  // A server opens the newest checkpoint, whichever is chosen here.
  StartFindings::Checkpoint newest = StartFindings::Checkpoint::kSound;
};

// Prepares the next reading of a checkpoint: it names the step, and sets how much is verified.
void BeginCheckpointStep(CheckConsole& console, const CheckTools& tools,
                         CheckpointCheck& checkpoints);

class CheckpointChooser {
 public:
  CheckpointChooser(const CheckOptions& options, CheckConsole& console, const CheckTools& tools,
                    CheckpointCheck& checkpoints, DataSink& sink)
      : options_(options),
        console_(console),
        tools_(tools),
        checkpoints_(checkpoints),
        sink_(sink) {}

  // Makes `location` begin at the chosen checkpoint. Unless that needs a salvage, the sink has
  // received its rows and no others. A restore of some keys may leave the rows unread.
  Result<CheckpointChoice> ReadListed(LogLocation& location);
  // Does the same for a checkpoint by itself.
  Result<CheckpointChoice> ReadAlone(const std::string& path);

 private:
  struct Salvageable {
    LogLocation location;
    CheckpointChoice choice;
  };

  Status NoteDamaged(const LogLocation& location, const Error& error);
  CheckpointChoice ChooseSound(const std::string& path);
  Result<CheckpointChoice> ChooseSalvageable(LogLocation& location);
  Result<CheckpointChoice> AdmitToExport(CheckpointChoice choice, bool can_fix) const;

  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckTools& tools_;
  CheckpointCheck& checkpoints_;
  DataSink& sink_;
  std::optional<Error> first_error_;
  bool first_is_restorable_ = false;
  std::optional<Salvageable> salvageable_;  // This is the newest one whose metadata is sound.
  StartFindings::Checkpoint newest_ = StartFindings::Checkpoint::kSound;
};

}  // namespace holdfast::aof
