#include "engine/replication/stream_history.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "aof/write/log_front.h"
#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/replication/data_set_guard.h"
#include "holdfast/check.h"

namespace holdfast {

// A start as a primary is a promotion. After a crash the stream may have gone beyond the stored
// position, and then a new one begins at a higher offset.
void StreamHistory::Open(bool has_primary, bool has_files) {
  HF_CHECK(core_.loading() && core_.role() == nullptr);
  open_ = true;
  ChangeFeed& feed = core_.feed();
  const PrimaryPosition position = core_.position().Get().position;
  const uint64_t bound = has_files ? file_.Open() : 0;
  feed.SkipTo(std::max(bound, position.offset));
  core_.position().set_own_position([&feed] { return feed.OwnPosition(); });
  const bool has_whole_stream = !position.id.empty() && position.offset >= bound;
  guard_.Open(has_primary, has_whole_stream);
  if (has_primary || position.incomplete) return feed.Follow(position);
  if (!has_whole_stream) return;
  feed.Follow(position);
  feed.Promote();
  core_.Report(LogLevel::kNotice,
               fmt::format("Replication: 'replicaof' is not set, so this store continues its "
                           "stream as a primary at offset {}",
                           position.offset));
}

void StreamHistory::ProtectOffset() {
  guard_.Update();
  if (const commands::BacklogFigures stream = core_.feed().Figures(); stream.active)
    file_.KeepAheadOf(stream.offset);
}

// A store without a log has the position in its last snapshot. After a failed DEBUG RELOAD the
// store is still loading, and its position does not describe the log.
void StreamHistory::Close() {
  if (!std::exchange(open_, false)) return;
  const commands::BacklogFigures stream = core_.feed().Figures();
  if (stream.active && !core_.loading()) {
    keyspace::LockedShards locks(core_.keyspace());
    locks.LockGate();
    const std::string note = core_.position().Note();
    aof::LogFront* log = core_.log().active();
    if (!note.empty() && log != nullptr && log->Admits(/*frees=*/false, 2 * note.size())) {
      aof::LogSlot& slot = log->BorrowSlot();
      const std::string_view command[] = {kNoteCommand, note};
      log->AppendRequest(slot, command);
      log->ReturnSlot(slot);
    }
    locks.Release();
    if (log != nullptr) log->FlushTurn();
  }
  file_.Close(stream.offset);
}

}  // namespace holdfast
