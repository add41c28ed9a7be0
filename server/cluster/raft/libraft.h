// The consensus algorithm, which is libraft's (github.com/cowsql/raft), behind C++ types.
//
// The library is loaded at run time, so programs that use no cluster do not need it. It does no I/O
// and keeps only the terms of entries. Each call is one step, and returns what the caller has to
// carry out before the next one. One thread uses a RaftCore.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "holdfast/result.h"
#include "server/cluster/log/raft_log.h"
#include "server/cluster/log/vote_file.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

// Fails, and names the package to install, if a fitting libraft cannot be loaded.
Status CheckLibraft();

enum class RaftState : uint8_t { kFollower, kCandidate, kLeader };

// The entries after `previous_index` up to `last_index` are to be sent. There may be none.
struct EntryRange {
  uint64_t previous_index = 0;
  uint64_t previous_term = 0;
  uint64_t last_index = 0;
};

struct SnapshotNeeded {};

struct CoreUpdate {
  // The caller stores the newest `entry_count` of the entries that it has passed in, from
  // `first_index` on, in place of any that it has there.
  uint64_t first_index = 0;
  size_t entry_count = 0;
  bool adds_barrier = false;  // The library has appended a barrier at `first_index` by itself.
  // These may leave once the vote is durable.
  std::vector<std::pair<NodeId, std::variant<Message, EntryRange, SnapshotNeeded>>> messages;
};

struct CoreOptions {
  NodeId id = 0;
  uint32_t seed = 0;
  uint32_t election_timeout_ms = 0;
  uint32_t heartbeat_ms = 0;
};

class RaftCore {
 public:
  static Result<std::unique_ptr<RaftCore>> Create(const CoreOptions& options);
  virtual ~RaftCore() = default;

  // The following steps happen at this time, which never goes back.
  virtual void SetTime(uint64_t now_ms) = 0;

  // An error of a step means that the cluster's history contradicts this node's.
  // The only voter becomes the leader at once, unless `may_lead` is false.
  virtual Result<CoreUpdate> Start(const Vote& vote, const RaftLog& log, uint64_t snapshot_index,
                                   bool may_lead) = 0;
  // The message is one of libraft's five. Only the first of its entries may be a members note.
  virtual Result<CoreUpdate> Receive(NodeId from, const Message& message) = 0;
  virtual Result<CoreUpdate> Timeout() = 0;
  virtual Result<CoreUpdate> Persisted(uint64_t index) = 0;
  // The note at uncommitted_members_index() has been committed.
  virtual Result<CoreUpdate> CommitMembers(const Members& members) = 0;
  // A checkpoint has the entries up to `index`, and the log now begins after its base. The
  // index may be that of the previous call.
  virtual Result<CoreUpdate> Snapshot(uint64_t index, const RaftLog& log) = 0;
  // These two are for a leader that is not transferring.
  virtual Result<CoreUpdate> Submit(const Entry& entry) = 0;
  virtual Result<CoreUpdate> Transfer(NodeId to) = 0;

  virtual RaftState state() const = 0;
  virtual Vote vote() const = 0;
  // On a follower this may move back.
  virtual uint64_t commit_index() const = 0;
  virtual uint64_t persisted_index() const = 0;
  virtual uint64_t uncommitted_members_index() const = 0;  // 0 if there is no such note
  virtual uint64_t timeout_ms() const = 0;                 // Timeout is due at this time.
  // A follower's log is known to equal the leader's up to here.
  virtual uint64_t leader_match_index() const = 0;
  // On the leader, how far that member is known to have stored the log.
  virtual uint64_t MatchIndex(NodeId id) const = 0;
  virtual bool transferring() const = 0;
};

// The library can send an entry only if it knows the term of the previous one. So it is also told
// of the entry at the log's base, from which a follower may have to continue after it has installed
// a snapshot. The exception is entry 1, which the library would try to send.
inline uint64_t LastIndexWithoutTerm(const RaftLog& log) {
  const uint64_t base = log.base_index();
  return base > 1 ? base - 1 : base;
}

}  // namespace holdfast::cluster
