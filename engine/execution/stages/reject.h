// Rejects a command before it runs, and checks the ACL permissions of a session.
#pragma once

#include <span>
#include <string_view>

#include "engine/acl/denial_log.h"
#include "engine/acl/sessions.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "holdfast/reply.h"

namespace holdfast {

// Sends the error and counts the rejection. An open transaction fails, and a rejected EXEC ends it.
void Reject(ThreadState& thread, commands::Session& session, const PreparedCommand& command,
            ReplySink& reply, std::string_view error);

// Discards the session's transaction and watches. The caller holds no lock.
void ResetTransaction(keyspace::Keyspace& keyspace, commands::Session& session);

// Returns true if the session is not authenticated or lacks a permission. The command has then been
// rejected. The caller skips this check if acl::IsFree holds.
bool RejectIfDenied(ThreadState& thread, commands::Session& session, const PreparedCommand& command,
                    ReplySink& reply);

// Checks a queued command again when EXEC reaches it. If it is denied, the error is its reply.
bool StillAllowed(ThreadState& thread, commands::Session& session, const PreparedCommand& command,
                  ReplySink& reply);

// Adds an entry to ACL LOG.
void LogDenial(Core& core, commands::Session& session, const PreparedCommand& command,
               const acl::Verdict& verdict, acl::Place place);

}  // namespace holdfast
