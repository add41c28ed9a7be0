// Sends a leader's entries to its followers at the pace of their links.
//
// libraft limits the number of entries in flight, but not their size. So this class remembers only
// which range each follower is to get, and reads the entries when the link has room for them and
// the follower has synced most of the earlier ones. The raft thread uses it.
#pragma once

#include <cstdint>
#include <map>

#include "holdfast/result.h"
#include "server/cluster/log/raft_log.h"
#include "server/cluster/raft/libraft.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class EntrySender {
 public:
  // Nothing more is queued for a peer while its link holds this much.
  static constexpr uint64_t kFullLinkBytes = uint64_t{1} << 20;

  // A follower gets no more entries while it has not confirmed `window_bytes` of them.
  EntrySender(const RaftLog& log, Network& network, uint64_t window_bytes)
      : log_(log), network_(network), window_bytes_(window_bytes) {}

  void Add(NodeId to, const EntryRange& range);
  // It fails if the log cannot be read. Without the leadership it forgets all ranges.
  Status Send(const RaftCore& core, uint64_t commit_index);

 private:
  // The consecutive ranges for one follower.
  struct Stream {
    EntryRange unsent;
    uint64_t start_index = 0;   // The first of the ranges began after this entry.
    bool needs_message = true;  // libraft has asked for one, which also serves as a heartbeat.
  };

  Status SendTo(NodeId to, Stream& stream, const RaftCore& core, uint64_t commit_index);

  const RaftLog& log_;
  Network& network_;
  const uint64_t window_bytes_;
  std::map<NodeId, Stream> streams_;
};

}  // namespace holdfast::cluster
