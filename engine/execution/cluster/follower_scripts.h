// Lets the clients of a follower call what they have loaded, although they load scripts and
// functions on the leader and call the read-only ones here. The RoleGate owns it, and one thread
// uses it. The leader's reply counts, so errors of the local copies are ignored.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/execution/cluster/session_notes.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/load.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class FollowerScripts {
 public:
  enum class Place : uint8_t { kHere, kLeader, kNotKnownYet };

  explicit FollowerScripts(ThreadState& thread) : thread_(thread) {}

  // Precedes the forwarding of a command. SCRIPT LOAD and SCRIPT FLUSH run on this node first.
  // Returns false while they have not finished, and must then be called again.
  bool PrepareForwarding(const commands::Session& session, const PreparedCommand& command,
                         const ReplySink& reply);
  // The session's command has ended, or goes to another node.
  void Forget(const commands::Session& session) { copies_.Forget(session.id); }

  // Whether the command calls a function, and this node may still lack the session's latest change
  // of the libraries.
  bool AwaitsLibraries(const commands::Session& session, const commands::CommandEntry& entry) const;
  void NoteLibrariesArrived(const commands::Session& session) { changers_.Forget(session.id); }

  // Says where a stale read has to run to find its scripts. After kHere, the thread may hold the
  // script lock.
  Place Locate(const commands::Session& session, const PreparedCommand& command);
  // Whether the command asks about a script that keeps this node busy, or kills it.
  bool ConcernsBusyScript(const commands::CommandEntry& entry) const;

 private:
  // Commands that the script thread runs in their order. Those that have not begun when this object
  // is destroyed do not run.
  class Copies final : keyspace::LoadListener {
   public:
    Copies() = default;
    ~Copies() override;
    Copies(const Copies&) = delete;
    Copies& operator=(const Copies&) = delete;

    std::shared_ptr<DeferredCommand> Add(const commands::Session& session,
                                         const commands::CommandEntry& entry,
                                         std::span<const std::string_view> args,
                                         const ReplySink& reply);
    bool Done() const;

   private:
    void OnLoaded() override {}

    std::vector<std::shared_ptr<DeferredCommand>> commands_;
  };

  ThreadState& thread_;
  SessionNotes<Copies> copies_;
  SessionNotes<std::monostate> changers_;  // These sessions have changed the libraries.
};

}  // namespace holdfast
