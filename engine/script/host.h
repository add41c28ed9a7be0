// The one interface through which scripts, functions and modules call commands in the store that
// runs them. A higher layer implements it for one run at a time. The thread that runs the script
// calls it, and calls never overlap. A command's error is its reply. A result of false means that
// the run was aborted or killed: the script stops, and its reply is discarded.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "holdfast/logger.h"
#include "holdfast/reply.h"

namespace holdfast::script {

class Host {
 public:
  virtual ~Host() = default;
  // Runs a command and gives its reply, or the error that refuses it, to `reply`, whose protocol is
  // the script's choice. `args` has at least one element; all are gone after the call.
  virtual bool Call(std::span<const std::string_view> args, ReplySink& reply) = 0;
  // Comes again and again while a script runs, whatever it does: every 50 microseconds or so.
  virtual bool Tick() = 0;
  // Announces that a long reply is about to be written. A run cannot be repeated elsewhere after
  // that, so this is the host's last chance to void it.
  virtual bool BeginLongReply() { return true; }
  // From here on the lines of a library are run, once it is compiled.
  virtual void BeginLibrary() {}

  virtual void Log(LogLevel level, std::string_view line) = 0;

  // May the caller's user run this command, with these keys?
  enum class Permission : uint8_t { kGranted, kDenied, kNoSuchCommand };
  virtual Permission Check(std::span<const std::string_view> args) = 0;
  // From now on the script's changes go, or do not go, into the log and to replicas.
  virtual void SetPropagation(bool to_log, bool to_replicas) = 0;
};

}  // namespace holdfast::script
