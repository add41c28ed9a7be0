// What a handler sees: its arguments, the keys that were locked for it, time and randomness, where
// its reply goes, and the services of the store. Never a socket or a file.
//
// A handler's result depends only on the keys' contents, the arguments, `now_ms` and `random`:
// replay and raft run the same handler elsewhere and must get the same (ARCHITECTURE.md,
// "Commands are data"). Lives on the stack of one execution.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/spec/command_table.h"
#include "engine/commands/spec/stamp.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/session/session.h"
#include "engine/session/tracking.h"
#include "holdfast/random.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast::config {
class Config;
}
namespace holdfast {
class FileSystem;
class Logger;
namespace acl {
class Users;
}
namespace memtable::json {
class PatternCache;
}
namespace pubsub {
class Outbox;
class Registry;
}  // namespace pubsub
}  // namespace holdfast

namespace holdfast::commands {

using keyspace::EventClass;

class Clients;
class ClusterNode;
class Functions;
class Host;
class Modules;
class Persistence;
class Placement;
class Replication;
class ScriptControl;
class Scripts;
class ShardingNode;
class SharedSettings;
class Statistics;
class TierFigures;
struct PreparedWork;

// DEBUG POPULATE.
struct PopulateRequest {
  int database = 0;
  int64_t count = 0;
  std::string_view prefix;
  uint64_t value_bytes = 0;  // 0: as long as their text
};

// The parts of a store that commands may ask; all outlive every execution.
struct Services {
  keyspace::Keyspace* keyspace = nullptr;
  const CommandTable* table = nullptr;
  config::Config* config = nullptr;
  Clients* clients = nullptr;
  pubsub::Registry* pubsub = nullptr;
  acl::Users* users = nullptr;
  Persistence* persistence = nullptr;
  Statistics* statistics = nullptr;
  Clock* clock = nullptr;
  RandomSource* random = nullptr;
  Host* host = nullptr;
  FileSystem* file_system = nullptr;                  // CONFIG REWRITE, ACL LOAD, ACL SAVE
  Logger* logger = nullptr;                           // the operator's; may be null
  std::vector<const TierFigures*> tier_figures = {};  // more for INFO's section Tiering
  std::atomic<bool>* active_expire = nullptr;         // DEBUG SET-ACTIVE-EXPIRE
  // Returns the log position that the reply depends on. The caller holds no locks and can wait.
  std::function<Result<uint64_t>(const PopulateRequest&)> populate = {};
  // DEBUG APPLY: runs a command with the time and seed that it is given; the same about position
  // and locks.
  std::function<uint64_t(const Stamp&, std::span<const std::string_view>, ReplySink&)> apply = {};
  ScriptControl* script_control = nullptr;
  Functions* functions = nullptr;
  Modules* modules = nullptr;
  Replication* replication = nullptr;
  ClusterNode* cluster = nullptr;      // null in a standalone store
  SharedSettings* settings = nullptr;  // null in a standalone store
  ShardingNode* sharding = nullptr;    // null in a standalone store
  // It is set in a cluster, and returns the store's slot map, or null if there is none.
  std::function<std::shared_ptr<const Placement>()> placement;
  std::shared_ptr<memtable::json::PatternCache> json_patterns = nullptr;
  int64_t started_ms = 0;  // of the monotonic clock
  std::string run_id;      // 40 hex digits, new at each start
  std::string supervised = "no";
};

// A key that a handler found while it ran.
struct FoundKey {
  int database = 0;
  std::string name;
  keyspace::Need need = keyspace::Need::kExistence;
};

// What a command waits for.
struct WaitRequest {
  memtable::ValueType type;  // of the value that it needs
  int64_t timeout_ms;        // 0: without end
  std::span<const keyspace::KeyHandle> keys;
  // With which the command is run once there is something for it (XREAD's $ is an id by then);
  // empty: as it was sent.
  std::vector<std::string> resumed_args = {};
  bool until_gone = false;  // the wait ends with a key, too
};

struct CommandContext {
  std::span<const std::string_view> args;  // args[0] is the name as sent
  const CommandEntry& entry;
  Session& session;
  ReplySink& reply;
  UnixMs now_ms;
  SeededRandom& random;
  // The command's keys in the order of its key specs, resolved and locked (Locking::kKeys).
  std::span<const keyspace::KeyHandle> keys;
  keyspace::KeyAccess& access;
  keyspace::LockedShards& locks;
  Services& services;
  // Arguments of at least kBlockBytes, copied into blocks before any lock was taken: args[i] points
  // into one of them, so that table, log and reply can share it.
  std::span<const BlockRef> blocks;
  // Log what the command did with LogEffect instead of verbatim. LogRule::kEffects implies it.
  bool effects_only = false;
  // Set by a handler whose change is none of single keys (FLUSHALL, SWAPDB): it is logged.
  bool changed = false;

  // One command of the execution's group, in the session's database.
  void LogEffect(std::span<const std::string_view> command) const {
    LogEffectIn(session.database, command);
  }
  void LogEffect(std::initializer_list<std::string_view> command) const {
    LogEffectIn(session.database, {command.begin(), command.size()});
  }
  void LogEffectIn(int database, std::span<const std::string_view> command) const {
    if (access.log() != nullptr) access.log()->Record(database, command);
  }
  // A keyspace event, in Redis's words: told after the change, in the order in which Redis tells.
  void Notify(EventClass what, std::string_view event, const keyspace::KeyHandle& key) const {
    access.Notify(what, event, key);
  }
  static constexpr size_t kBlockBytes = size_t{64} << 10;
  // The block that holds args[index], to be shared by KeyAccess::SetBlock; empty if it is small.
  BlockRef ArgumentBlock(size_t index) const {
    for (const BlockRef& block : blocks) {
      if (block->view().data() == args[index].data()) return block;
    }
    return {};
  }
  // A queued command inside EXEC: the transaction holds the locks.
  bool in_transaction = false;
  // The same, but each command of the transaction holds its own, as it has scripts.
  bool in_exec = false;
  bool InExec() const { return in_transaction || in_exec; }
  // The thread can wait for the tier. A handler that has to and may not sets `must_wait`, having
  // changed nothing and replied nothing: it runs again where it may.
  bool may_wait = true;
  bool must_wait = false;
  // With `must_wait`: it ends within a second, so it must not queue behind slower commands.
  bool waits_briefly = false;
  // For what takes milliseconds. True: the same, as others wait for this thread.
  bool LeaveToOthers() {
    must_wait = !may_wait;
    return must_wait;
  }
  // The last thing done by a handler that has found nothing and replied nothing: it waits until one
  // of the keys changes so that there is something for it, and is run then by who changes it. In
  // vain it answers a null array. False: nothing can wait here (EXEC, scripts), and the handler has
  // to answer at once.
  bool Waits(WaitRequest request) {
    if (may_block) wait = std::move(request);
    return may_block;
  }
  bool may_block = false;
  bool may_stream = false;  // The handler may leave the rest of its reply in Session::reply_rest.
  std::optional<WaitRequest> wait = {};
  // False: the command waited, and whoever runs it now does not have this one of its keys at hand,
  // which was empty when last seen.
  bool Has(const keyspace::KeyHandle& key) const {
    return !served || (locks.Holds(*key.shard) && access.Known(key));
  }
  bool served = false;

  // What a handler has prepared in its last run, having let go of the locks (prepared_work.h), and
  // whether it wants to run again for it. Null: it can do neither.
  std::shared_ptr<PreparedWork>* prepared = nullptr;
  bool run_again = false;
  // A plan has left cold pages to the handler (engine/commands/shared/windows.h).
  bool in_window = false;
  // If it is set, it gets the error of a failed read in a window. A replay must tell that from a
  // command that is refused.
  Status* window_status = nullptr;
  // A handler that has to know of keys which nobody could name beforehand, and does not, puts all
  // of them here that may be cold, having changed nothing and replied nothing: it runs again once
  // they are at hand. Not inside EXEC, which sees to that itself or leaves it to the handler to
  // read them where they are, nor in replay.
  std::vector<FoundKey> unknown_keys = {};

  // The last thing done by a handler that has made its changes: a reply that takes long, of what
  // was shared before. Others go on meanwhile, but in EXEC.
  void AnswerLast(std::function<void()> answer) {
    if (in_transaction || access.replaying()) return answer();
    last_answer = std::move(answer);
  }
  std::function<void()> last_answer = {};

  // Inside EXEC and scripts: what others are to hear once it all is in the log. Null elsewhere.
  pubsub::Outbox* outbox = nullptr;
  Scripts* scripts = nullptr;  // of a command that needs them (Locking::kScript)

  // For a reply that takes long, of what was copied or shared: others go on meanwhile. The handler
  // has changed nothing and looks at no key any more. EXEC and replay keep their locks.
  void ReleaseLocks() const {
    if (in_transaction || access.replaying()) return;
    // A client with CLIENT TRACKING must learn of every change from now on.
    if (entry.Has(kReadonly) && RemembersKeys(session)) {
      for (const keyspace::KeyHandle& key : keys) {
        if (Has(key) && locks.Holds(*key.shard)) key.shard->readers.Add(key.name(), session.id);
      }
    }
    locks.ForEachHeld([this](const keyspace::Shard& shard) {
      session.log_position = std::max(session.log_position, shard.log_position);
    });
    locks.Release();
  }
};

// Redis's shared error texts.
namespace errors {
inline constexpr std::string_view kSyntax = "ERR syntax error";
inline constexpr std::string_view kNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
inline constexpr std::string_view kNoMemory =
    "OOM the system has no memory for a value of this size";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kDatabaseRange = "ERR DB index is out of range";
inline constexpr std::string_view kNotPositive = "ERR value is out of range, must be positive";
}  // namespace errors

}  // namespace holdfast::commands
