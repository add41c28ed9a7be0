// Typed commands for transactions. Each function only builds a Command, which owns its arguments,
// so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// UNWATCH: Unwatches all keys.
inline Command<void> Unwatch() { return {Words("UNWATCH")}; }

// WATCH: Watches keys, so that the next transaction is aborted if any of them changes.
inline Command<void> Watch(const Texts& keys) { return {Words("WATCH", keys)}; }

}  // namespace holdfast::cmd
