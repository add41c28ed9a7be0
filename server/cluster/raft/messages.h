// The messages that nodes send each other. They are values, which any thread may use.
// server/cluster/peers/wire.h encodes them.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "engine/execution/memory/hot_key_ranks.h"
#include "server/cluster/log/members.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

// ---- The first five are libraft's messages.
struct AppendEntries {
  uint64_t term = 0;
  uint64_t previous_index = 0;
  uint64_t previous_term = 0;
  uint64_t commit_index = 0;
  std::vector<Entry> entries = {};
};

struct AppendResult {
  uint64_t term = 0;
  uint64_t rejected_index = 0;  // It is 0 if the entries were accepted.
  uint64_t last_index = 0;
};

struct RequestVote {
  uint64_t term = 0;
  uint64_t last_index = 0;
  uint64_t last_term = 0;
  bool pre_vote = false;
  bool disrupts_leader = false;
};

struct VoteResult {
  uint64_t term = 0;
  bool granted = false;
  bool pre_vote = false;
};

struct TimeoutNow {
  uint64_t term = 0;
  uint64_t last_index = 0;
  uint64_t last_term = 0;
};

// The leader tells of a commit when it has no entries to send with it.
struct CommitNotice {
  uint64_t term = 0;
  uint64_t commit_index = 0;
  uint64_t least_stored_index = 0;  // Every member has stored the log up to here.
};

// The leader asks whether it still leads.
struct Probe {
  uint64_t term = 0;
  uint64_t round = 0;
};

struct ProbeResult {
  uint64_t term = 0;
  uint64_t round = 0;
  uint64_t promised_ms = 0;  // The follower helps to elect no other leader for this long.
};

// Each release that added features to checkpoints begins a generation. A node reads the checkpoints
// of its own generation and of all earlier ones. A checkpoint belongs to the earliest generation
// that can read it.
enum class CheckpointGeneration : uint8_t {
  kWithoutFeatures,  // Version 0.3.0 refuses every checkpoint that lists features.
  kWithFeatures,     // Version 0.4.0 does not know the feature `separate-strings`.
  kSeparateStrings,  // Version 0.5.0 does not know the feature `json-hash-keys`.
  kJsonHashKeys,     // Version 0.6.0 does not know the feature `large-strings`.
  kLargeStrings,
  kNewest = kLargeStrings,
};

// Followers send this periodically. It also carries a FollowerCondition (health.h).
struct FollowerReport {
  uint64_t term = 0;
  uint64_t applied_index = 0;
  uint64_t snapshot_done_bytes = 0;
  uint64_t snapshot_total_bytes = 0;
};

// The leader's log no longer has what the follower seems to need.
struct SnapshotOffer {
  uint64_t term = 0;
  uint64_t log_base_index = 0;  // A follower that has more than this can continue from the log.
  LogPoint snapshot = {};
};

// The next two carry the files of the checkpoint whose newest entry is `snapshot_index`.
struct ChunkRequest {
  uint64_t snapshot_index = 0;
  std::string file = {};
  uint64_t offset = 0;
};

struct Chunk {
  uint64_t snapshot_index = 0;
  uint64_t checkpoint_id = 0;  // It is 0 if the sender no longer has that checkpoint.
  std::string file = {};
  uint64_t offset = 0;
  uint64_t file_bytes = 0;
  std::string bytes = {};
};

// The sender wants to be a voter with this address. It repeats that until it is one.
struct JoinRequest {
  NodeId id = 0;  // A follower passes the request on to its leader.
  NodeAddress address = {};
  NodeId replaces = 0;
};

struct RemoveRequest {
  NodeId id = 0;
};

struct TransferRequest {
  NodeId id = 0;  // With 0 the leader chooses.
};

// Says why the sender does not accept the receiver.
struct Refusal {
  std::string reason = {};
};

// The next three are sent only to peers that support level 2, whichever level is in force.
// The leader says that this much of the shared settings is committed.
struct SettingsNotice {
  uint32_t level = 0;
  uint64_t version = 0;
};

// The follower serves no client until its store has that version.
struct SettingsReceipt {
  uint64_t version = 0;
};

// Every member tells the others the text of SettingsProgress::summary.
struct SettingsSummary {
  std::string text = {};
};

// HotKeyRanks is also sent only to peers that support level 2. A Replica never receives it.

// The position of each type is sent as its tag, so new types are added at the end.
using Message =
    std::variant<AppendEntries, AppendResult, RequestVote, VoteResult, TimeoutNow, CommitNotice,
                 Probe, ProbeResult, FollowerReport, SnapshotOffer, ChunkRequest, Chunk,
                 JoinRequest, RemoveRequest, TransferRequest, Refusal, SettingsNotice,
                 SettingsReceipt, SettingsSummary, HotKeyRanks>;

// How a node reaches the others. Messages to one peer arrive in order and at most once, and may be
// lost. Only the raft thread calls it, and no call blocks or calls back.
class Network {
 public:
  virtual ~Network() = default;
  // The message is dropped if there is no link to that peer and none is being made.
  virtual void Send(NodeId to, const Message& message) = 0;
  // The number of bytes for that peer which the socket has not taken yet.
  virtual uint64_t QueuedBytes(NodeId to) const = 0;
  virtual bool Connected(NodeId to) const = 0;
  // The highest level that the peer has announced, or 0 if it has not been heard.
  virtual uint32_t NewestLevelOf(NodeId /*peer*/) const { return commands::kNewestLevel; }
};

}  // namespace holdfast::cluster
