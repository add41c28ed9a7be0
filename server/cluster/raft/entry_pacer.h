// Keeps a follower from taking entries faster than its disk allows. An entry takes space in the
// log, and again in the store, and only a snapshot frees the log. If a backlog took the space for
// that snapshot, the follower could never continue, even to the deletions that follow.
//
// A Replica owns it, and the raft thread uses it. Nothing here fails.
#pragma once

#include <cstdint>
#include <optional>

#include "server/cluster/log/raft_log.h"
#include "server/cluster/raft/health.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class EntryPacer {
 public:
  // After this time without progress, the follower takes all entries until its next snapshot,
  // because only the deletions among them can still help.
  static constexpr int64_t kPatienceMs = 10'000;
  // Without any room, one entry is taken this often, because a compaction may need its deletions.
  static constexpr int64_t kCompactionWaitMs = 1000;

  struct Progress {
    int64_t now_ms = 0;
    uint64_t snapshot_index = 0;
    uint64_t applied_index = 0;  // It is 0 if no store follows the log.
    uint64_t commit_index = 0;
  };

  explicit EntryPacer(const RaftLog& log) : log_(log) {}

  // Removes the entries that have to wait, which the leader sends again. It returns true if they
  // wait for a snapshot, which the caller then has to request.
  bool Limit(AppendEntries& append, const EntryRoom& room, const Progress& progress);

 private:
  void CountWait(const EntryRoom& room, int64_t now_ms);

  const RaftLog& log_;
  std::optional<int64_t> held_ms_;  // The next entry was last held back at that time.
  int64_t waited_ms_ = 0;           // It has waited for this long.
  int64_t waited_in_vain_ms_ = 0;   // No room has been made for this long.
  // There is no limit while this is the index of the newest snapshot.
  std::optional<uint64_t> unlimited_at_snapshot_;
};

}  // namespace holdfast::cluster
