// Typed commands for the session. Each function only builds a Command, which owns its arguments, so
// any thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// AUTH: Authenticates the connection.
inline Command<void> Auth(Text username, Text password) {
  return {Words("AUTH", username, password)};
}

// ECHO: Returns its argument.
inline Command<std::string> Echo(Text message) { return {Words("ECHO", message)}; }

// PING: Returns PONG, or its argument.
inline Command<std::string> Ping() { return {Words("PING")}; }

// SELECT: Changes the database of the connection.
inline Command<void> Select(int64_t db) { return {Words("SELECT", db)}; }

}  // namespace holdfast::cmd
