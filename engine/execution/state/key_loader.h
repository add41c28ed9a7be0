// Reads the cold keys that a command needs, and pins them in memory until it has run.
//
// The caller locks the keys, lists what it wants of them, and calls Fetch. If the session's thread
// must not block, it reads only what the page cache has, and a thread pool reads the rest while the
// command is parked. Otherwise the calling thread reads all keys. One thread uses this class.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/execution/state/batch_state.h"
#include "engine/execution/state/inline_reader.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/script_lock.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/result.h"

namespace holdfast {

class Execution;

// The locks are released in each case but the first.
enum class Fetched : uint8_t {
  kReady,      // All keys are in memory, and the command may run.
  kLookAgain,  // The keys have been read. The caller locks them and looks again.
  kMustPark,   // `Session::loads` is going to read the keys.
  kFailed,     // A key cannot be read. The error has been sent as the reply.
};

class KeyLoader {
 public:
  struct WantedKey {
    keyspace::KeyHandle key;
    keyspace::Need need;
    std::optional<memtable::ValueType> type = std::nullopt;  // A value of another type is not read.
    // Without a plan, Need::kValue wants all pages of a collection.
    commands::Plan plan = nullptr;
    std::span<const std::string_view> args = {};
    size_t argument = 0;
    uint32_t flags = 0;     // These are the CommandFlags of the command.
    bool may_move = false;  // A later command may want the value under another name.
    bool replaces = false;  // The key is only replaced or deleted, so it may be damaged.

    bool writes() const { return (flags & commands::kWrite) != 0; }
  };

  KeyLoader(Execution& execution, BatchState& batch, const ScriptLock& script);

  // These two are quick tests under the locks of the keys.
  static bool MayBeCold(std::span<const keyspace::KeyHandle> keys) {
    return std::ranges::any_of(keys, [](const auto& key) { return key.shard->cold_keys != 0; });
  }
  static bool AllHot(const commands::CommandEntry& entry,
                     std::span<const keyspace::KeyHandle> keys);

  void ClearWanted() {
    wanted_.clear();
    kept_args_.clear();
    in_window_ = false;
  }
  void Want(const keyspace::KeyHandle& key, keyspace::Need need, commands::Plan plan = nullptr) {
    wanted_.push_back({.key = key, .need = need, .plan = plan});
  }
  void Want(const WantedKey& wanted) { wanted_.push_back(wanted); }
  // Wants the header of a key that may have to be deleted. A damaged key has no expiry.
  void WantForRemoval(const keyspace::KeyHandle& key, commands::Plan plan) {
    wanted_.push_back(
        {.key = key, .need = keyspace::Need::kHeader, .plan = plan, .replaces = true});
  }
  // The arguments must stay valid until the keys are fetched. Keep returns a span that does.
  std::span<const std::string_view> Keep(std::vector<std::string_view> args) {
    return kept_args_.emplace_back(std::move(args));
  }
  void WantKeysOf(int database, const commands::CommandEntry& entry,
                  std::span<const std::string_view> args);
  // The command can send its reply in parts. A string that would take much of the request budget is
  // then only opened as a tree of pages, which the handler reads.
  void LeaveLongStringsCold();
  // Wants the headers of the keys that the session watches.
  void WantWatched(const commands::Session& session);
  std::span<WantedKey> wanted() { return wanted_; }

  // If `optional` is set, values may stay in the tier when memory is short (LoadSet::MakeOptional).
  Fetched Fetch(commands::Session& session, keyspace::LockedShards& locks, ReplySink& reply,
                bool optional = false);
  // Fetches the keys that a handler has found while it ran, together with its declared keys. It
  // never returns kReady.
  Fetched FetchFound(const commands::CommandContext& context);
  // Reads on this thread. The locks are released if anything had to be read, or on an error.
  Status FetchInPlace(keyspace::LockedShards& locks);
  // Whether a command could use this locked key now, without reading a page of its collection.
  bool HasPages(const keyspace::KeyHandle& key, const commands::CommandEntry& entry,
                std::span<const std::string_view> args);
  // Plans see the state before the first command. They are not exact if a partly cold collection is
  // changed or moved, and then wanted again.
  bool PlansAreExact() const;
  // Whether a plan of the wanted keys has left cold pages to its handler (PlanContext::in_window).
  bool in_window() const { return in_window_; }
  // Whether an optional fetch has left values in the tier.
  bool WasDeclined(const commands::Session& session) const;

  bool HoldsPins() const { return !pins_.empty(); }
  // Unpins what was read for the last command. The caller holds no lock.
  void Unpin() {
    if (HoldsPins()) [[unlikely]]
      ReleasePins();
    inline_reader_.EndCommand();
  }
  InlineReader& inline_reader() { return inline_reader_; }

  // Adds the keys of a later command of the pipeline to the session's reads.
  void LookAhead(commands::Session& session, const PreparedCommand& command);
  // Reads the keys and pages of `count` commands together, on this thread, as far as memory
  // permits. `want` lists those of one command with WantKeysAhead. No lock is held. The result pins
  // them until the caller releases it.
  std::shared_ptr<keyspace::LoadSet> ReadAhead(size_t count,
                                               const std::function<void(size_t)>& want);
  // Like WantKeysOf, but the command may be invalid or a script.
  void WantKeysAhead(int database, const commands::CommandEntry& entry,
                     std::span<const std::string_view> args);
  // A script holds up all other scripts while it reads. So if its first key is cold, this lets the
  // session read the declared keys before the script begins. The command must then be parked.
  bool FetchBeforeScript(commands::Session& session, const PreparedCommand& script);
  // Until EndScript, a step that has to read also reads the next of the script's declared keys.
  void BeginScript(int database, const PreparedCommand& script) {
    declared_ = {.script = &script, .database = database};
  }
  void EndScript() { declared_ = {}; }
  // It counts how often this thread has had to read the tier itself.
  uint64_t blocking_reads() const { return blocking_reads_; }
  // Unpins what the session no longer needs after an attempt to execute a command.
  void Settle(commands::Session& session, Outcome outcome);
  void Release(commands::Session& session) { Release(session.loads); }
  void Release(std::shared_ptr<keyspace::LoadSet>& loads);

 private:
  std::optional<Fetched> FetchCachedPages(commands::Session& session,
                                          keyspace::LockedShards& locks);
  Fetched FetchByLoads(commands::Session& session, keyspace::LockedShards& locks, ReplySink& reply,
                       bool optional);
  SeededRandom RandomOfParkingCommand(commands::Session& session);
  enum class Caller : uint8_t { kCommand, kTransaction, kReplay };
  // Returns the worst presence of all wanted keys.
  keyspace::LoadSet::Presence Ask(keyspace::LoadSet& set, SeededRandom random, Caller caller);
  struct Planner;
  void WantDeclaredKeys(int database, const commands::CommandEntry& entry,
                        std::span<const std::string_view> args, size_t first);
  void TrimPositions();
  bool AddWantedAhead(keyspace::LoadSet& set);
  void AddDeclaredKeys(keyspace::LoadSet& set);
  uint64_t CollectionLimit() const;
  void Limit(keyspace::LoadSet& set) const;
  bool RefuseExcess(commands::Session& session, keyspace::LoadSet* set, ReplySink& reply) const;
  void ReadInPlace(std::shared_ptr<keyspace::LoadSet> set, keyspace::LockedShards& locks);
  void Abandon(std::shared_ptr<keyspace::LoadSet> set, keyspace::LockedShards& locks);
  void ReleasePins();
  keyspace::LoadSet::SendBack KeysToSendBack() const;
  void WakeEviction();

  Execution& execution_;
  keyspace::Keyspace& keyspace_;
  BatchState& batch_;
  const ScriptLock& script_;
  InlineReader inline_reader_;
  std::vector<WantedKey> wanted_;
  std::vector<std::vector<std::string_view>> kept_args_;
  std::vector<commands::OtherKey> other_keys_;
  std::vector<commands::KeyPosition> positions_;
  std::vector<std::shared_ptr<keyspace::LoadSet>> pins_;
  bool in_window_ = false;
  struct DeclaredKeys {
    const PreparedCommand* script = nullptr;
    int database = 0;
    size_t next = 0;  // The keys before this one have been read ahead.
  };
  DeclaredKeys declared_;
  uint64_t blocking_reads_ = 0;
};

}  // namespace holdfast
