#include "engine/scratch/position_tracker.h"

#include <fmt/core.h>

#include <string_view>

#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/position_file.h"

namespace holdfast {

Status PositionTracker::StartFrom(const std::string& checkpoint) {
  keeper_.Set({});
  if (checkpoint.empty()) return {};
  const auto metadata =
      HF_TRY(snapshot::ReadCheckpoint(files_, checkpoint, snapshot::TableChecks::kNone));
  const std::string note = HF_TRY(snapshot::ReadPosition(files_, checkpoint, metadata));
  if (note.empty()) return {};
  if (!ParseNote(note)) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("checkpoint {}: its file {} has an unknown format", checkpoint,
                                 snapshot::kPositionFile));
  }
  const std::string_view command[] = {kNoteCommand, note};
  keeper_.Observe(command);
  return {};
}

void PositionTracker::Observe(const aof::LogBatch& batch) {
  for (const aof::LogCommand& command : batch.commands) keeper_.Observe(batch.Args(command));
}

}  // namespace holdfast
