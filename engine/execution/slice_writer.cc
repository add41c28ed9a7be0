#include "engine/execution/slice_writer.h"

#include "engine/core/core.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/cold_key_flag.h"
#include "engine/keyspace/load.h"
#include "holdfast/check.h"

namespace holdfast {

SliceWriter::SliceWriter(Execution& execution) : BackgroundWriter(execution) {
  session.may_block = false;
  session.is_applier = true;
  thread.EndTurn();
}

SliceWriter::DiskAnswer SliceWriter::AskDisk(bool frees, uint64_t log_bytes) {
  const LogHandle& log = thread.core.log();
  DiskAnswer answer;
  if (!log.AdmitsAll()) answer.state = log.Admission(frees, log_bytes, claim);
  if (answer.state == aof::AdmissionState::kRefused) answer.refusal = log.RefusalText();
  if (answer.refusal.empty() && !frees)
    answer.refusal = thread.core.write_verdict().Refusal({.grows = true});
  if (!answer.refusal.empty()) answer.state = aof::AdmissionState::kRefused;
  return answer;
}

void SliceWriter::ReadAhead(std::span<const PreparedCommand> slice,
                            const std::function<uint32_t(size_t)>& database_of,
                            bool skips_overwrites) {
  HF_CHECK(session.loads == nullptr);
  if (!keyspace::ColdKeyFlag::AnyKeyIsCold(thread.keyspace)) return;
  session.loads = thread.loader.ReadAhead(slice.size(), [&](size_t i) {
    const PreparedCommand& command = slice[i];
    if (command.entry == nullptr || (skips_overwrites && Overwrites(thread.keyspace, command)))
      return;
    thread.loader.WantKeysAhead(static_cast<int>(database_of(i)), *command.entry, command.args);
  });
}

void SliceWriter::EndSlice() {
  thread.loader.Release(session);
  claim.End();
  thread.EndTurn();
}

}  // namespace holdfast
