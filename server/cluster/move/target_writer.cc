#include "server/cluster/move/target_writer.h"

#include <fmt/core.h>

#include "holdfast/check.h"
#include "server/cluster/move/store_figures.h"

namespace holdfast::cluster {

TargetWriter::TargetWriter(Execution& execution, StoreRole& role, uint64_t term,
                           const commands::SlotMove& move)
    : keyspace_(execution.core().keyspace()),
      shards_(move.shards),
      commands_(execution, role, term, {.id = move.id, .shards = move.shards}),
      spool_(execution.core()) {}

Result<bool> TargetWriter::Write(std::string_view chunk) {
  if (unwritten_.empty()) unwritten_ = HF_TRY(decoder_.Decode(chunk));
  while (!unwritten_.empty()) {
    const size_t done = HF_TRY(commands_.RunSome(unwritten_));
    if (done == 0) return false;
    unwritten_ = unwritten_.subspan(done);
  }
  return true;
}

Status TargetWriter::Spool(std::string_view chunk) {
  if (spool_.Push(chunk)) return {};
  return MakeError(ErrorCode::kNoSpace,
                   "the target cannot store the changes that arrive during the copy: free disk "
                   "space there, or raise 'repl-spool-limit'");
}

Status TargetWriter::CheckKeyCount(uint64_t keys) {
  HF_CHECK(unwritten_.empty());
  if (decoder_.IsInsideCommand())
    return MakeError(ErrorCode::kCorruption, "the source's checkpoint has ended inside a command");
  uint64_t found = 0;
  for (int database = 0; database < keyspace_.databases(); ++database)
    found += HF_TRY(CountKeys(database));
  if (found == keys) return {};
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the target has {} keys after the copy, but the source has sent {}",
                               found, keys));
}

// A key that was written without a look at the tier may count twice until the tier has been asked.
// Nobody writes to these shards meanwhile, so the questions come to an end.
Result<uint64_t> TargetWriter::CountKeys(int database) {
  while (true) {
    const ShardKeyCount count = CountShardKeys(keyspace_, shards_, database);
    if (count.unknown == 0) return count.keys;
    HF_TRY_STATUS(keyspace_.exact_counts().AskForUnknown(database));
  }
}

}  // namespace holdfast::cluster
