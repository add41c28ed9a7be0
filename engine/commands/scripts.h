// The interface through which EVAL, FCALL, SCRIPT LOAD and related commands reach the store. The
// execution layer implements it, and ensures that only one of them runs at a time and that no other
// command uses keys meanwhile.
//
// An object lives for one execution. Errors are written to the reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast {
class ReplySink;
}

namespace holdfast::commands {

struct CommandContext;
struct Session;

inline constexpr std::string_view kNoScriptText = "NOSCRIPT No matching script. Please use EVAL.";

// How a script is given.
enum class ScriptKind : uint8_t {
  kText,      // EVAL
  kName,      // EVALSHA: the name that its text has, 40 hexadecimal digits
  kFunction,  // FCALL
};

struct ScriptCall {
  std::string_view script;  // by what `kind` says
  ScriptKind kind = ScriptKind::kText;
  bool read_only = false;
  std::span<const std::string_view> keys;
  std::span<const std::string_view> arguments;
  std::span<const std::string_view> command;  // all of it, as it was sent
};

class Scripts {
 public:
  virtual ~Scripts() = default;
  virtual void Run(const ScriptCall& call, ReplySink& reply) = 0;
  // Replies its name.
  virtual void Load(std::string_view text, ReplySink& reply) = 0;
  // Returns the text of a cached script. It is valid until the cache changes.
  virtual std::optional<std::string_view> Find(std::string_view name) const = 0;
  virtual bool HasFunction(std::string_view name) const = 0;
  virtual void Flush() = 0;
  // For what takes long, or must not be begun twice. True: this thread has others to serve, and the
  // handler returns, having done nothing: it runs again where it may.
  virtual bool LeaveToOthers() = 0;
  // A command that the program has added (added_command.h).
  virtual void CallAdded(CommandContext& ctx) = 0;

  // The remaining functions serve a built-in command that runs in steps, such as MIGRATE. Its
  // handler has called LeaveToOthers.
  // Runs a command by its original name, without asking for permissions. Returns the text of a
  // string or an integer, or nothing for a null. The message of an error is the reply.
  virtual Result<std::optional<std::string>> Step(Session& session,
                                                  std::span<const std::string_view> args) = 0;
  // Waits until the log covers all that the steps have seen. Returns false after `timeout_ms`.
  virtual bool AwaitLog(int64_t timeout_ms) = 0;
  virtual bool StoreIsClosing() const = 0;
};

// What the newest script has left behind.
struct ScriptFigures {
  uint64_t scripts = 0;
  uint64_t text_bytes = 0;
  uint64_t machine_bytes = 0;  // Lua's
  uint64_t evicted_scripts = 0;
};

// One that has taken longer than `busy-reply-threshold`.
struct BusyScript {
  bool is_function = false;
  std::string name;
  std::vector<std::string> command;
  int64_t elapsed_ms = 0;
};

// Any thread, also while a script runs.
class ScriptControl {
 public:
  virtual ~ScriptControl() = default;
  virtual ScriptFigures Figures() const = 0;
  virtual void ResetCounters() = 0;  // CONFIG RESETSTAT
  // SCRIPT KILL, and FUNCTION KILL for functions: an error's text, or nothing if the script is
  // about to end.
  virtual std::string_view Kill(bool function) = 0;
  // It has taken longer than `busy-reply-threshold`: others hear that.
  virtual bool Busy() const = 0;
  virtual std::string_view BusyText() const = 0;
  virtual std::optional<BusyScript> WhatIsBusy() const = 0;
  // The store is about to end: ends the script, and waits for that a moment. False: it has written
  // and goes on.
  virtual bool EndForStop() = 0;
  // For tests: scripts may ask for what is of the connection, and for replies of each type.
  virtual void AllowDenied(bool allow) = 0;
};

}  // namespace holdfast::commands
