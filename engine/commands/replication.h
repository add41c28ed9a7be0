// Commands use this interface for Redis-protocol replication: the link to a primary, the replicas
// that follow this store, and the connections of MIGRATE. The engine implements it. Any thread may
// call it with any locks held, and only Connect and AwaitReplicas block.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/network.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast::keyspace {
class LockedShards;
}

namespace holdfast::commands {

struct Session;

// What a replica has said about itself with REPLCONF, before SYNC or PSYNC.
struct ReplicaOffer {
  // Redis before version 8 and Valkey before version 9 cannot be told apart from each other.
  enum class Product : uint8_t { kUnknown, kRedis8, kValkey9, kHoldfast };

  Product product = Product::kUnknown;
  int64_t port = 0;
  std::string address;  // If it is empty, the address of the connection counts.
  bool takes_new_id = false;
  bool only_rdb = false;
  bool only_functions = false;
};

// The arguments of PSYNC.
struct ResumeRequest {
  std::string id;
  int64_t next_offset = -1;
};

enum class LinkState : uint8_t {
  kWaiting,  // It waits before the next attempt to connect.
  kHandshake,
  kTransfer,
  kVerifying,
  kLoading,
  kStreaming,
  kStopped,  // It has met data that it cannot apply, or that must not replace its own.
};

struct LinkFigures {
  std::optional<Endpoint> primary = {};
  LinkState state = LinkState::kWaiting;
  std::string id = {};  // It is empty if the store has no position in the primary's stream.
  uint64_t applied_offset = 0;
  uint64_t received_offset = 0;
  // These two are times of the monotonic clock. They are absent until the event has happened.
  std::optional<int64_t> last_input_ms = {};
  std::optional<int64_t> down_since_ms = {};
  uint64_t rdb_bytes = 0;  // It is 0 while the size is not known.
  uint64_t rdb_received_bytes = 0;
  uint64_t rdb_done_bytes = 0;  // They have been verified, or loaded, depending on the state.
  UnixMs load_started_ms = 0;
  bool incomplete = false;  // The store holds only a part of a full synchronization.
  std::string error = {};   // It says why the link is down or held up.
  uint64_t input_bytes = 0;
  uint64_t spool_bytes = 0;  // This much disk space holds the stream that is not applied yet.
};

struct ReplicaFigures {
  std::string address;
  int64_t port = 0;
  std::string_view state;  // "wait_bgsave", "send_bulk" or "online", as in Redis
  uint64_t offset = 0;
  int64_t lag_seconds = 0;
};

struct BacklogFigures {
  bool active = false;
  std::string id;
  std::string previous_id;  // The stream had it up to `previous_end`. It may be empty.
  uint64_t previous_end = 0;
  uint64_t first_offset = 0;
  uint64_t offset = 0;
  uint64_t memory_bytes = 0;
};

// The options of FAILOVER.
struct FailoverRequest {
  std::optional<std::string> host;
  int64_t port = 0;
  int64_t timeout_ms = 0;  // 0 means no limit.
  bool force = false;
};

enum class FailoverState : uint8_t { kNone, kWaitingForSync, kInProgress };

struct ReplicationFigures {
  FailoverState failover = FailoverState::kNone;
  std::optional<int64_t> stop_in_ms;  // A stop waits for replicas for at most so long.
  LinkFigures link;
  BacklogFigures backlog;
  std::vector<ReplicaFigures> replicas;
  int64_t good_replicas = 0;
  uint64_t full_syncs = 0;
  uint64_t partial_syncs = 0;
  uint64_t refused_partial_syncs = 0;
  uint64_t output_bytes = 0;
  uint64_t spool_bytes = 0;  // This much disk space holds the stream that waits for replicas.
  uint64_t cached_links = 0;
};

class Replication {
 public:
  virtual ~Replication() = default;
  virtual ReplicationFigures Figures() const = 0;
  virtual void ResetCounters() = 0;

  // Asks the store to follow `primary`, or none. Returns false if it does that already, unless the
  // link has stopped. A standalone store calls this itself when `replicaof` changes. Until the link
  // is up, the primary's data may replace the store's whatever data set it is.
  virtual bool Follow(const std::optional<Endpoint>& primary) = 0;
  // Brings AwaitsFirstSync up to date at once. `locks` are those that the caller holds.
  virtual void CheckForData(keyspace::LockedShards& locks) = 0;
  // Whether the store is a standalone replica that has neither its primary's data nor any other.
  virtual bool AwaitsFirstSync() const = 0;
  // Returns nothing until the last request has taken effect. The result is then the log position
  // that a reply must wait for.
  virtual std::optional<uint64_t> Settled() const = 0;

  // Makes the session a replica, and sends it the data from another thread. SYNC has no `resume`.
  // The message of an error is the reply.
  virtual Status Serve(Session& session, const std::optional<ResumeRequest>& resume) = 0;
  virtual void Acknowledge(uint64_t session_id, uint64_t offset, uint64_t synced_offset) = 0;
  // Returns the offset at which a replica has all changes so far, or nothing if no replica can
  // have them because none has connected.
  virtual std::optional<uint64_t> ChangesEnd() const = 0;
  // Counts the replicas that have applied the stream up to `offset`, or have synced it to a log.
  virtual int64_t CountReplicas(uint64_t offset, bool synced) const = 0;
  // With `synced`, Holdfast replicas also sync their logs at once.
  virtual void RequestAcknowledgements(bool synced) = 0;

  virtual bool HasReplicas() const = 0;
  // Waits until all replicas have the whole stream, or the timeout has passed, and names the others
  // in the server's log. The caller holds the clients' writes, and no lock.
  virtual void AwaitReplicas(const IoTimeout& io_timeout) = 0;
  // FAILOVER on a standalone store. The message of an error is the reply.
  virtual Status BeginFailover(const FailoverRequest& request) = 0;
  // Returns false if there is none.
  virtual bool AbortFailover() = 0;

  // Returns a connection that KeepLink has kept, or a new one.
  virtual Result<std::unique_ptr<Link>> Connect(const Endpoint& endpoint,
                                                const IoTimeout& io_timeout) = 0;
  // Keeps an idle connection for some seconds.
  virtual void KeepLink(const Endpoint& endpoint, std::unique_ptr<Link> link) = 0;
};

}  // namespace holdfast::commands
