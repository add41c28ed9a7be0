// Sends a leader's entries to its followers at the pace of their links.
//
// libraft limits the number of entries in flight, but not their size. So this class remembers only
// which range each follower is to get, and reads the entries when the link has room for them. The
// raft thread uses it.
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

  EntrySender(const RaftLog& log, Network& network) : log_(log), network_(network) {}

  void Add(NodeId to, const EntryRange& range);
  // It fails if the log cannot be read. Without the leadership it forgets all ranges.
  Status Send(const RaftCore& core, uint64_t commit_index);

 private:
  // Returns true if the whole range has been sent, or cannot be sent any more.
  Result<bool> SendTo(NodeId to, EntryRange& range, uint64_t term, uint64_t commit_index);

  const RaftLog& log_;
  Network& network_;
  std::map<NodeId, EntryRange> ranges_;
};

}  // namespace holdfast::cluster
