// The rules by which a client's RESP requests are parsed, executed and parked. TCP connections and
// embedded RESP streams both use these functions, so they behave alike. Each has its own loop,
// because the server forms its batches from the requests of several connections.
//
// Only the thread that runs a session's commands may pass that session. Nothing here can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "aof/format/request_parser.h"
#include "engine/acl/sessions.h"
#include "engine/commands/arguments.h"
#include "engine/core/core.h"
#include "engine/execution/executor.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/session/session.h"
#include "engine/session/wait.h"
#include "holdfast/reply.h"

namespace holdfast {

inline aof::RequestLimits RequestLimitsFor(Core& core, const commands::Session& session) {
  return {.max_bulk_bytes = static_cast<uint64_t>(core.config().Integer("proto-max-bulk-len")),
          .logged_in = session.authenticated};
}

// Returns the limits for the session's next requests, and logs it in if no password is needed.
// CONFIG SET may have changed both since its last request.
inline aof::RequestLimits RefreshLoginAndLimits(Core& core, commands::Session& session) {
  if (!session.authenticated) session.authenticated = !acl::MustLogIn(session, core.users());
  return RequestLimitsFor(core, session);
}

// Any web page can make a browser send a form to a local port, and no line of that form may run as
// a command. Redis recognizes such a request by the same two words.
inline bool IsHttpRequest(const PreparedCommand& command) {
  return command.entry == nullptr && !command.args.empty() &&
         (commands::IsToken(command.args[0], "post") ||
          commands::IsToken(command.args[0], "host:"));
}

// Frees an unusually long list of arguments after its request has run.
inline void FreeLongRequest(aof::Request& request) {
  constexpr size_t kKeptArguments = 4096;
  if (request.args.capacity() > kKeptArguments) [[unlikely]]
    request = {};
}

// Returns true if the transaction has queued a command that subscribes or unsubscribes.
bool ChangesSubscriptions(const commands::Transaction& transaction);

// Calls `execute` with the sink that the command must reply to. If a transaction subscribes or
// unsubscribes, the messages that arrive while it runs must precede its reply. So that reply is
// recorded first, and written afterwards.
template <typename Execute>
Outcome ExecuteRequest(const commands::Session& session, const PreparedCommand& command,
                       ReplySink& reply, const Execute& execute) {
  const bool is_exec =
      command.entry != nullptr && command.entry->spec->locking == commands::Locking::kExec;
  if (!is_exec || !ChangesSubscriptions(session.transaction)) [[likely]]
    return execute(reply);
  const std::unique_ptr<ReplyRecording> recording = reply.NewRecording();
  const Outcome outcome = execute(recording->sink());
  if (outcome == Outcome::kReplied) recording->ReplayTo(reply);
  return outcome;
}

// Returns true if another thread runs the session's command. A blocked command does not count.
inline bool RunsOnOtherThread(const commands::Session& session) {
  return session.deferred != nullptr && !session.deferred->waits();
}

// Returns true if the session's parked command waits for reads that have not finished yet.
bool IsReadingColdKeys(const commands::Session& session);

// Returns the wait of the session's parked command as a RetrySchedule must be given it.
commands::WaitState WaitToSchedule(const commands::Session& session, int64_t now_ns);

// Reads the cold keys of a parked request together with those of the requests after it, and keeps
// them pinned until all those requests have run. Each client has one.
class PipelineReadAhead {
 public:
  // The executor has parked a request. `input` begins with that request. Returns true if its keys
  // have been read from the page cache, so that the caller can execute it again at once.
  bool OnParked(Executor& executor, commands::Session& session, std::string_view input,
                const aof::RequestLimits& limits);
  void OnCompleted(Executor& executor, commands::Session& session) {
    if (session.loads != nullptr && --pinned_requests_ == 0) executor.ReleaseLoads(session);
  }

 private:
  size_t pinned_requests_ = 0;
};

}  // namespace holdfast
