// The state of one client: a TCP connection's or an embedded caller's. Commands see it; sockets
// they do not. Owned by the connection or the embedded handle, registered in Clients for CLIENT
// LIST and KILL. Used by one thread at a time (the one that executes its commands); what other
// threads may read is in `shared`, as atomics or under its mutex.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/spec/command_table.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/wait_table.h"
#include "engine/keyspace/watch_table.h"
#include "engine/session/reply_rest.h"
#include "engine/session/wait.h"
#include "holdfast/clock.h"
#include "holdfast/memory.h"

namespace holdfast {
class DeferredCommand;
namespace acl {
class User;
}
namespace config {
enum class ReadConsistency : uint8_t;
}
namespace mail {
class Mailbox;
class WakeListener;
}  // namespace mail
namespace pubsub {
class Subscriber;
}
}  // namespace holdfast

namespace holdfast::commands {

struct ReplicaOffer;

// What a connection offers to commands; null for embedded sessions. Implemented by the server.
// Any thread.
class ClientConnection {
 public:
  virtual ~ClientConnection() = default;
  virtual std::string PeerAddress() const = 0;  // "127.0.0.1:41234", "/path/of/socket:0"
  virtual std::string LocalAddress() const = 0;
  virtual int FileDescriptor() const = 0;
  virtual bool UnixSocket() const = 0;
  virtual uint64_t OutputBytes() const = 0;  // waiting to be sent
  // Of them, messages that others are sent as well: they take their memory once.
  virtual uint64_t SharedOutputBytes() const = 0;
  virtual uint64_t QueryBufferBytes() const = 0;
  virtual uint64_t QueryBufferFreeBytes() const = 0;
  // Closes the connection: at once, or once the reply under way has been sent.
  virtual void Close(bool after_reply) = 0;
  // Sends bytes that are no reply to a command (MONITOR's, or a replica's stream): they wait for
  // the log like replies do.
  virtual void Push(BlockRef bytes, uint64_t log_position) = 0;
  // Returns a new descriptor of the socket, through which the caller may send. It returns -1 if the
  // connection is encrypted or has output of its own. Only the connection's thread may call this.
  virtual int DuplicateIdleSocket() { return -1; }
  // Whether the client has read enough for the next part of a long reply to be produced. Only the
  // connection's thread may call this.
  virtual bool AcceptsReplyPart() const { return true; }
};

enum class ReplyMode : uint8_t { kOn, kOff, kSkipNext, kSkipThis };

struct QueuedCommand {
  const CommandEntry* entry = nullptr;
  std::vector<std::string> args;
};

struct Transaction {
  bool open = false;
  bool failed = false;  // a queued command was refused: EXEC answers EXECABORT
  std::vector<QueuedCommand> queue;
  uint64_t queued_bytes = 0;
};

struct Watch {
  int database = 0;
  std::string key;
};

// The command of a client that waits for keys, as other threads see it.
class BlockedCommand : public keyspace::Waiter {
 public:
  // CLIENT UNBLOCK: answers it with an error, or, if that is empty, as if its time were over.
  // False: somebody else has.
  virtual bool Unblock(std::string_view error) = 0;
  // Its own thread is to look whether there is something for it.
  virtual void TryAgain() = 0;
};

// Of a command that waits for a time (WAIT, WAITAOF): CLIENT UNBLOCK may end it before.
enum class TimedWait : uint8_t { kNone, kWaits, kEnded, kEndedWithError };

// What the other end of a connection is in replication.
enum class PeerRole : uint8_t { kClient, kReplica, kPrimary };

// What other threads may see of a session.
struct SharedSessionState {
  std::atomic<int> database{0};
  std::atomic<int> protocol{2};
  std::atomic<const CommandEntry*> last_command{nullptr};
  std::atomic<int64_t> last_interaction_ms{0};           // of the monotonic clock
  std::atomic<uint32_t> transaction_length{UINT32_MAX};  // UINT32_MAX: no transaction
  std::atomic<uint32_t> watch_count{0};
  std::atomic<uint64_t> watch_bytes{0};
  std::atomic<uint64_t> prefix_bytes{0};  // of CLIENT TRACKING
  std::atomic<uint64_t> queued_bytes{0};
  std::atomic<uint64_t> argument_bytes{0};  // of a request of which more is to come
  // The output that a subscriber or a monitor has left unread, and the part that it shares.
  std::atomic<uint64_t> unread_bytes{0};
  std::atomic<uint64_t> unread_shared_bytes{0};
  std::atomic<bool> no_evict{false};
  std::atomic<bool> no_touch{false};
  std::atomic<uint8_t> tracking{0};   // CLIENT TRACKING: TrackingFlag, see tracking.h
  std::atomic<uint64_t> redirect{0};  // ... who hears instead of it; 0: nobody
  // In a cluster, the id of the session that stands for this one on the leader, or 0.
  std::atomic<uint64_t> twin_id{0};
  std::atomic<bool> monitor{false};
  std::atomic<PeerRole> peer_role{PeerRole::kClient};
  std::atomic<bool> closing{false};  // see Leaves
  std::atomic<bool> blocked{false};  // A command of the session is parked.
  std::atomic<TimedWait> timed_wait{TimedWait::kNone};
  mutable std::mutex mutex;
  std::string name;  // under mutex, as are the next
  std::string lib_name;
  std::string lib_version;
  std::string user = "default";
  std::shared_ptr<BlockedCommand> awaiting;  // null: it waits for no key
  // The thread of an embedded session, while its command is parked. See Clients::WakeCaller.
  mail::WakeListener* caller = nullptr;

  // Another thread has disconnected it (CLIENT KILL): it executes nothing more, and its own thread
  // lets it go soon.
  bool Leaves() const { return closing.load(std::memory_order_relaxed); }
  bool IsReplica() const { return peer_role.load(std::memory_order_relaxed) == PeerRole::kReplica; }
  std::string NameCopy() const {
    const std::lock_guard lock(mutex);
    return name;
  }
  std::string UserCopy() const {
    const std::lock_guard lock(mutex);
    return user;
  }
};

// How long a command that blocks waits (WAIT, WAITAOF), as of its first try.
struct Blocking {
  static constexpr int64_t kForever = INT64_MAX;
  int64_t until_ns = kForever;  // of the monotonic clock
  bool on_log = false;          // a sync of the log may end it before
  uint64_t offset = 0;          // Replicas must reach this offset of the replication stream.

  // Of a wait that begins now; 0 ms: without end.
  static constexpr int64_t EndOf(int64_t timeout_ms, int64_t now_ns) {
    constexpr int64_t kNsPerMs = 1'000'000;
    const bool ends = timeout_ms != 0 && timeout_ms <= (kForever - now_ns) / kNsPerMs;
    return ends ? now_ns + timeout_ms * kNsPerMs : kForever;
  }
};

// In a cluster, how far a session's login has been checked against the cluster's current users.
enum class Login : uint8_t {
  kUnused,         // The session has the default user, and has run no command.
  kByCertificate,  // It has the user of its certificate, and has run no command.
  kUsedEarly,      // It has run commands only before the node had caught up.
  kConfirmed,
  kOnOtherNode,  // It stands for a client of another node, which checks the login.
};

// In a sharded cluster, the group whose leader has to run a command.
struct Destination {
  enum class Kind : uint8_t { kOwnGroup, kOwnerOfSlot, kRoot };

  Kind kind = Kind::kOwnGroup;
  uint16_t slot = 0;
  bool operator==(const Destination&) const = default;
};

struct Session {
  uint64_t id = 0;
  int64_t created_ms = 0;  // of the monotonic clock
  ClientConnection* connection = nullptr;
  std::string peer_address;  // of a client whose command runs without its connection
  // The users that the client's certificate names, which may be none. It is set only if
  // `tls-auth-clients-user` applies to the client, which then never falls back to the default user.
  std::optional<std::vector<std::string>> certificate_names;
  int database = 0;
  int protocol = 2;
  // Rights (engine/acl/sessions.h). Null: the program that embeds the store, which may do
  // everything.
  std::shared_ptr<const acl::User> user;
  bool authenticated = true;
  bool may_block = true;     // its commands may wait for keys: not where another thread runs them
  bool in_script = false;    // it runs the commands of one
  int64_t script_us = 0;     // its time, once it has asked for it
  bool has_counted = false;  // the error of its reply, when that came up in a script, or EXEC
  bool is_applier = false;   // other stores run its commands, too, and must end up with the same
  bool has_socket = false;   // Its replies become RESP bytes on a socket, and not objects.
  bool takes_reply_in_parts = false;  // See MayStreamReply.
  uint64_t user_as_of = 0;            // the generation of acl::Users in which `user` was what it is
  uint64_t free_as_of = 0;  // in which it may do everything; 0: it may not, or has to log in
  ReplyMode reply_mode = ReplyMode::kOn;
  bool close_after_reply = false;  // QUIT, CLIENT KILL of oneself
  bool asked_to_stop = false;      // by SHUTDOWN
  Transaction transaction;
  bool caching_given = false;  // CLIENT CACHING, for its next command or transaction
  std::set<std::string, std::less<>> prefixes;  // CLIENT TRACKING ... BCAST PREFIX
  std::vector<Watch> watches;
  keyspace::WatchMark watch_mark;
  // Cold keys that are being read for its next commands, or were, and stay until those have run;
  // null: none. The listener hears when they are there; without one its caller waits for them.
  std::shared_ptr<keyspace::LoadSet> loads;
  keyspace::LoadListener* load_listener = nullptr;
  std::optional<uint64_t> seed_of_picks;  // The command that waits for those reads keeps its seed.
  // Of its thread: where others leave letters for it. Null for embedded callers.
  std::shared_ptr<mail::Mailbox> mailbox;
  // What it hears of others by SUBSCRIBE and the like; null: it cannot.
  pubsub::Subscriber* subscriber = nullptr;
  bool subscribed = false;  // it hears something
  // Its command that another thread answers, or has answered; null: none.
  std::shared_ptr<DeferredCommand> deferred;
  // Only the session of a deferred command has this, between the parts of its reply.
  std::unique_ptr<ReplyRest> reply_rest;
  eviction::Reservation reserved;
  // The newest log position that the replies given so far depend on: they may leave when the log
  // has reached it.
  uint64_t log_position = 0;
  // Behind its own newest change in the log.
  uint64_t written_position = 0;
  // Set by a handler that waits, having changed nothing and replied nothing: it runs again when the
  // time is over, or after a sync if it waits for the log. Its next run takes it out.
  std::optional<Blocking> blocking;
  std::shared_ptr<ReplicaOffer> replica_offer;  // It is null until the client sends REPLCONF.
  WaitState wait;  // The reason is kNone unless a command of the session is parked.
  // A disk limit has held back the current command since this time.
  std::optional<int64_t> disk_wait_since_ms;
  // The next members, except for the last one, are used only in a cluster.
  Login login = Login::kUnused;
  std::optional<config::ReadConsistency> consistency;  // It overrides `read-consistency`.
  bool watches_on_leader = false;                      // Its WATCH was forwarded to another node.
  bool is_stand_in = false;  // It runs one command of another session on another thread.
  // That of the current command. The executor sets it before it parks with WaitReason::kLeader.
  Destination destination;
  // The slot of the keys that the session watches, on this node or on another.
  std::optional<uint16_t> watched_slot;
  // Its commands are forwarded to other groups, whatever `cluster-redirect` says.
  bool always_forwards = false;
  // This is the ClusterRole::Permit under which its current command runs on the leader.
  std::shared_ptr<const void> permit;
  SharedSessionState shared;

  void SetDatabase(int number) {
    database = number;
    shared.database.store(number, std::memory_order_relaxed);
  }
  void SetProtocol(int version) {
    protocol = version;
    shared.protocol.store(version, std::memory_order_relaxed);
  }
};

}  // namespace holdfast::commands
