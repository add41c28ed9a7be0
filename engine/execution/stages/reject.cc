#include "engine/execution/stages/reject.h"

#include <fmt/core.h>

#include <string>

#include "engine/commands/transaction/handlers.h"
#include "engine/execution/state/command_traits.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;

void Reject(ThreadState& thread, Session& session, const PreparedCommand& command, ReplySink& reply,
            std::string_view error) {
  HF_CHECK(!error.empty());
  if (session.transaction.open) session.transaction.failed = true;
  session.blocking.reset();  // A command that has begun to wait may be rejected on a later try.
  commands::ThreadStatistics& counters = thread.stats.counters();
  counters.errors.Add(1);
  if (command.entry != nullptr) counters.per_command[command.entry->index].rejected.Add(1);
  if (command.entry != nullptr && IsExec(*command.entry)) {
    ResetTransaction(thread.keyspace, session);
    constexpr std::string_view kGeneral = "ERR ";
    if (error.starts_with(kGeneral)) error.remove_prefix(kGeneral.size());
    reply.Error(fmt::format("EXECABORT Transaction discarded because of: {}", error));
  } else {
    reply.Error(error);
  }
  thread.core.statistics().CountError(reply.error_code());
}

void ResetTransaction(keyspace::Keyspace& keyspace, Session& session) {
  keyspace::LockedShards none(keyspace);
  commands::EndTransaction(session);
  commands::ForgetWatches(session, keyspace, none);
  HF_DCHECK(!session.transaction.open && session.watches.empty());
}

bool RejectIfDenied(ThreadState& thread, Session& session, const PreparedCommand& command,
                    ReplySink& reply) {
  const CommandEntry& entry = *command.entry;
  if (!acl::Refresh(session, thread.core.users()) && !entry.Has(commands::kNoAuth)) {
    Reject(thread, session, command, reply, "NOAUTH Authentication required.");
    return true;
  }
  // Such a command is rejected in any case, with an error of its own.
  if (session.transaction.open && entry.Has(commands::kNoMulti)) return false;
  const acl::Verdict verdict = acl::Check(session, entry, command.args);
  if (verdict.allowed()) return false;
  LogDenial(thread.core, session, command, verdict,
            session.transaction.open ? acl::Place::kTransaction : acl::Place::kTopLevel);
  Reject(thread, session, command, reply,
         "NOPERM " + acl::RefusalText(verdict, session.user->name(), entry, command.args, false));
  return true;
}

// As in Redis, a transaction that has deleted its own user goes on as the default user (see
// engine/commands/acl/closing.cc). If another client has deleted the user, it does not go on.
bool StillAllowed(ThreadState& thread, Session& session, const PreparedCommand& command,
                  ReplySink& reply) {
  if (acl::IsFree(session, thread.core.users())) [[likely]]
    return true;
  const bool had_user = session.authenticated;
  if (!acl::Refresh(session, thread.core.users()) && had_user) session.transaction.failed = true;
  const acl::Verdict verdict = session.transaction.failed
                                   ? acl::Verdict{acl::Denied::kCommand, 0}
                                   : acl::Check(session, *command.entry, command.args);
  if (verdict.allowed()) return true;
  LogDenial(thread.core, session, command, verdict, acl::Place::kTransaction);
  const std::string_view reason =
      verdict.denied == acl::Denied::kCommand ? "no permission to execute the command or subcommand"
      : verdict.denied == acl::Denied::kKey
          ? "no permission to touch the specified keys"
          : "no permission to access one of the channels used as arguments to the command";
  reply.Error(
      fmt::format("NOPERM ACLs rules changed between the moment the transaction was accumulated "
                  "and the EXEC call. This command is no longer allowed for the following reason: "
                  "{}",
                  reason));
  thread.stats.RecordError(session, reply);
  return false;
}

void LogDenial(Core& core, Session& session, const PreparedCommand& command,
               const acl::Verdict& verdict, acl::Place place) {
  HF_CHECK(!verdict.allowed() && session.user != nullptr);
  const std::string_view object = verdict.denied == acl::Denied::kCommand
                                      ? command.entry->spec->name
                                      : command.args[verdict.argument];
  acl::NoteDenial(session, core.users(), core.config(), core.clock(),
                  {.reason = verdict.denied,
                   .place = place,
                   .object = std::string(object),
                   .user = session.user->name()});
}

}  // namespace holdfast
