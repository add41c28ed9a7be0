// Runs the handler of a write command on a replica, and keeps the LocalExpiries in step with it. A
// time that a client sets is recorded, and a change by the primary withdraws the record.
//
// The calling thread holds the command's locks. Errors go to the command's reply, as usual.
#pragma once

namespace holdfast {

namespace commands {
struct CommandContext;
}

class LocalExpiries;

void RunReplicaWrite(LocalExpiries& expiries, commands::CommandContext& context);

}  // namespace holdfast
