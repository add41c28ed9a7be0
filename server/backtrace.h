// Writes the call stack of a thread that received a fatal signal to the server's log.
//
// Function names come from the symbol tables of the program and its libraries, which are read from
// their files at that moment. Nothing here allocates, and the only lock is the loader's. A frame
// without a name is shown by its file and offset. A corrupted stack may raise another signal.
#pragma once

#include "server/process/server_log.h"

namespace holdfast::server {

// Called once, outside any signal handler: the unwinder initializes itself on first use.
void PrepareBacktrace();
// Called in a signal handler. The first frame is the one that the signal interrupted.
void WriteBacktrace(const ServerLog& log);

}  // namespace holdfast::server
