#include "engine/replication/sync_applier.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "holdfast/check.h"

namespace holdfast {

SyncApplier::SyncApplier(PrimaryWriter& writer, const PrimaryPosition& position,
                         const PrimaryWriter::Waiting& waiting)
    : writer_(writer),
      position_(position),
      waiting_(waiting),
      bulk_(writer.execution(),
            {.drain = [this] { return WritePending(); },
             .apply = [this](const aof::LogBatch& batch) { return Write(batch); },
             .log = [this](const aof::LogBatch& batch) -> Status {
               HF_TRY_STATUS(Proceed());
               return writer_.LogApplied(batch, position_, waiting_);
             },
             .proceed = [this] { return Proceed(); }}) {}

Status SyncApplier::Proceed() const {
  return waiting_({}) ? Status() : MakeError(ErrorCode::kUnavailable, "cancelled");
}

Status SyncApplier::Write(const aof::LogBatch& batch) {
  HF_TRY_STATUS(Proceed());
  return writer_.Apply(batch, [this](size_t) { return position_; }, waiting_);
}

Status SyncApplier::WritePending() {
  if (pending_.groups.empty()) return {};
  HF_TRY_STATUS(Write(pending_));
  pending_.groups.clear();
  pending_.commands.clear();
  pending_.args.clear();
  return {};
}

Status SyncApplier::Apply(const aof::LogBatch& batch) {
  pending_.frames = batch.frames;
  for (const aof::LogGroup& group : batch.groups) {
    HF_CHECK(group.command_count == 1);
    const aof::LogCommand& command = batch.commands[group.first_command];
    const std::span<const std::string_view> args = batch.Args(command);
    if (HF_TRY(bulk_.Take(command.database, args))) continue;
    pending_.groups.push_back(
        {group.offset, static_cast<uint32_t>(pending_.commands.size()), 1, group.frame});
    pending_.commands.push_back(
        {static_cast<uint32_t>(pending_.args.size()), command.arg_count, command.database});
    pending_.args.insert(pending_.args.end(), args.begin(), args.end());
  }
  return WritePending();
}

}  // namespace holdfast
