#include "aof/check/checkpoint_choice.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "aof/check/data_salvage.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

std::unexpected<Error> WithRestoreAdvice(Error error) {
  HF_CHECK(error.code == ErrorCode::kCorruption);
  error.message +=
      "; --fix restores it, and a server that starts does so for its newest checkpoint";
  return std::unexpected(std::move(error));
}

std::unexpected<Error> NoWayBack(Error error, const LogLocation& location) {
  const std::vector<CheckpointEntry>& all = location.manifest.checkpoints;
  const auto tried = std::ranges::find(all, *location.checkpoint);
  HF_CHECK(tried != all.end());
  if (tried != all.begin()) {
    error.message +=
        fmt::format("; the older checkpoint {} exists, but the log written after it was not kept",
                    std::prev(tried)->name);
  }
  error.message += "; this damage of a checkpoint cannot be repaired: restore a backup";
  return std::unexpected(std::move(error));
}

}  // namespace

void BeginCheckpointStep(CheckConsole& console, const CheckTools& tools,
                         CheckpointCheck& checkpoints) {
  console.BeginStep("Verifying the checkpoint");
  if (tools.workspace != nullptr && !tools.workspace->verifies_all()) checkpoints.SkipBlocks();
}

Result<CheckpointChoice> CheckpointChooser::ReadListed(LogLocation& location) {
  HF_CHECK(location.checkpoint && !first_error_);
  while (true) {
    if (tools_.workspace != nullptr) HF_TRY_STATUS(tools_.workspace->Pin(location));
    BeginCheckpointStep(console_, tools_, checkpoints_);
    const Status read = checkpoints_.Read(location, sink_);
    if (read) break;
    HF_TRY_STATUS(NoteDamaged(location, read.error()));
    if (!HF_TRY(checkpoints_.GoBack(location))) return ChooseSalvageable(location);
    HF_TRY_STATUS(sink_.Begin());
  }
  // Going back would lose all writes after a gap in the log, which the damaged checkpoint has.
  if (salvageable_ && !HF_TRY(checkpoints_.LogLeadsTo(location, *salvageable_->location.checkpoint,
                                                      salvageable_->choice.first_frame - 1)))
    return ChooseSalvageable(location);
  console_.BeginStep("Verifying an older checkpoint");
  if (!options_.restores()) HF_TRY_STATUS(checkpoints_.ReadOlder(location));
  return AdmitToExport(ChooseSound(JoinPath(location.directory, location.checkpoint->name)), true);
}

// Returns an error if the search ends at this checkpoint.
Status CheckpointChooser::NoteDamaged(const LogLocation& location, const Error& error) {
  if (error.code != ErrorCode::kCorruption) return std::unexpected(error);
  const bool restorable = checkpoints_.last_damage_is_restorable();
  if (restorable && !options_.exports()) return WithRestoreAdvice(error);
  const bool is_first = !first_error_;
  if (is_first) {
    first_error_ = error;
    first_is_restorable_ = restorable;
    newest_ = StartFindings::Checkpoint::kUnusable;
  }
  if (salvageable_ || tools_.store.checkpoint_repair == nullptr) return {};
  const auto opened = checkpoints_.OpenListed(location, *location.checkpoint);
  if (!opened) return {};
  CheckpointSource& source = **opened;
  if (is_first && source.OpensInServer()) newest_ = StartFindings::Checkpoint::kHasDamagedKeys;
  salvageable_ = {location,
                  {.path = JoinPath(location.directory, location.checkpoint->name),
                   .first_frame = source.cut_frame() + 1,
                   .keys = source.keys(),
                   .highest_database = source.highest_database(),
                   .damage = error.message,
                   .newest = newest_}};
  return {};
}

CheckpointChoice CheckpointChooser::ChooseSound(const std::string& path) {
  const CheckedCheckpoint& checked = checkpoints_.Of(path);
  CheckpointChoice choice{.path = path,
                          .first_frame = checked.cut_frame + 1,
                          .keys = checked.keys,
                          .damage = checked.damage,
                          .newest = newest_};
  if (!checked.has_damaged_keys || !choice.damage.empty()) return choice;
  choice.damage = fmt::format("checkpoint {}: some keys were damaged when it was taken", path);
  if (!first_error_) choice.newest = StartFindings::Checkpoint::kHasDamagedKeys;
  return choice;
}

Result<CheckpointChoice> CheckpointChooser::ChooseSalvageable(LogLocation& location) {
  HF_CHECK(first_error_.has_value());
  if (!salvageable_)
    return first_is_restorable_ ? WithRestoreAdvice(*first_error_)
                                : NoWayBack(*first_error_, location);
  if (options_.truncate_to_timestamp && !options_.exports()) {
    return MakeError(ErrorCode::kCorruption,
                     first_error_->message +
                         "; nothing was changed: add --export and --skip-damaged to save all keys "
                         "of that time that can be read");
  }
  location = salvageable_->location;
  return AdmitToExport(salvageable_->choice, true);
}

Result<CheckpointChoice> CheckpointChooser::ReadAlone(const std::string& path) {
  BeginCheckpointStep(console_, tools_, checkpoints_);
  const Status read = checkpoints_.ReadAlone(path, sink_);
  if (!read && checkpoints_.last_damage_is_restorable()) return WithRestoreAdvice(read.error());
  // A checkpoint is noted if its metadata is sound.
  if (!read && (checkpoints_.checked().empty() || tools_.store.checkpoint_repair == nullptr))
    return std::unexpected(read.error());
  if (checkpoints_.Of(path).cut_ms > options_.until_ms().value_or(INT64_MAX)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "the requested time is earlier than the checkpoint: nothing was exported");
  }
  return AdmitToExport(ChooseSound(path), false);
}

Result<CheckpointChoice> CheckpointChooser::AdmitToExport(CheckpointChoice choice,
                                                          bool can_fix) const {
  if (choice.damage.empty()) return choice;
  if (tools_.store.checkpoint_repair == nullptr)
    return MakeError(ErrorCode::kCorruption, choice.damage + "; this program cannot salvage it");
  if (!options_.exports() || options_.skip_damaged) return choice;
  return RefuseDamagedExport(choice.damage, can_fix);
}

}  // namespace holdfast::aof
