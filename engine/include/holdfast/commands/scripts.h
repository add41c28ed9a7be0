// Typed commands for scripts and functions. Each function only builds a Command, which owns its
// arguments, so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// A function of a library.
struct FunctionInfo {
  std::string name = {};
  std::optional<std::string> description = {};
  std::vector<std::string> flags = {};

  bool operator==(const FunctionInfo&) const = default;
};
template <>
struct Answer<FunctionInfo> {
  static bool Read(Reply& reply, FunctionInfo& value) {
    return ReadField(reply, "name", value.name) &&
           ReadField(reply, "description", value.description) &&
           ReadField(reply, "flags", value.flags);
  }
};

// A library of functions.
struct LibraryInfo {
  std::string library_name = {};
  std::string engine = {};
  std::vector<FunctionInfo> functions = {};
  std::optional<std::string> library_code = {};

  bool operator==(const LibraryInfo&) const = default;
};
template <>
struct Answer<LibraryInfo> {
  static bool Read(Reply& reply, LibraryInfo& value) {
    return ReadField(reply, "library_name", value.library_name) &&
           ReadField(reply, "engine", value.engine) &&
           ReadField(reply, "functions", value.functions) &&
           ReadField(reply, "library_code", value.library_code);
  }
};

// The options of FunctionList.
struct FunctionListOptions {
  std::optional<std::string> library_name = {};  // A glob-style pattern.
  bool with_code = false;

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"LIBRARYNAME", library_name});
    words.Add(detail::Flag{"WITHCODE", with_code});
  }
};

// The options of FunctionLoad.
struct FunctionLoadOptions {
  bool replace = false;

  void AppendTo(Words& words) const { words.Add(detail::Flag{"REPLACE", replace}); }
};

// What FunctionRestore does with the libraries that exist.
enum class RestorePolicy {
  kAppend,   // Keep them, and fail if a name is taken.
  kReplace,  // Replace those with the same names.
  kFlush,    // Delete them all first.
};
inline std::string_view Keyword(RestorePolicy value) {
  constexpr std::string_view kKeywords[] = {"APPEND", "REPLACE", "FLUSH"};
  return kKeywords[static_cast<int>(value)];
}

// EVAL: Runs a Lua script.
template <typename T = Reply>
Command<T> Eval(Text script, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("EVAL", script, detail::Counted{keys}, args)};
}

// EVALSHA: Runs a cached Lua script, given its SHA1 digest.
template <typename T = Reply>
Command<T> EvalSha(Text sha1, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("EVALSHA", sha1, detail::Counted{keys}, args)};
}

// EVALSHA_RO: Runs a cached read-only Lua script, given its SHA1 digest.
template <typename T = Reply>
Command<T> EvalShaRo(Text sha1, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("EVALSHA_RO", sha1, detail::Counted{keys}, args)};
}

// EVAL_RO: Runs a read-only Lua script.
template <typename T = Reply>
Command<T> EvalRo(Text script, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("EVAL_RO", script, detail::Counted{keys}, args)};
}

// FCALL: Calls a function.
template <typename T = Reply>
Command<T> FCall(Text function, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("FCALL", function, detail::Counted{keys}, args)};
}

// FCALL_RO: Calls a read-only function.
template <typename T = Reply>
Command<T> FCallRo(Text function, const Texts& keys = {}, const Texts& args = {}) {
  return {Words("FCALL_RO", function, detail::Counted{keys}, args)};
}

// FUNCTION DELETE: Deletes a library and its functions.
inline Command<void> FunctionDelete(Text library_name) {
  return {Words("FUNCTION", "DELETE", library_name)};
}

// FUNCTION DUMP: Returns all libraries as one payload, for FUNCTION RESTORE.
inline Command<std::string> FunctionDump() { return {Words("FUNCTION", "DUMP")}; }

// FUNCTION FLUSH: Deletes all libraries.
inline Command<void> FunctionFlush(FlushMode mode = FlushMode::kDefault) {
  return {Words("FUNCTION", "FLUSH", mode)};
}

// FUNCTION KILL: Stops the running function, unless it has already written data.
inline Command<void> FunctionKill() { return {Words("FUNCTION", "KILL")}; }

// FUNCTION LIST: Returns the libraries, their functions and optionally their code.
inline Command<std::vector<LibraryInfo>> FunctionList(const FunctionListOptions& options = {}) {
  return {Words("FUNCTION", "LIST", options)};
}

// FUNCTION LOAD: Loads a library of functions and returns its name.
// Returns the name of the library.
inline Command<std::string> FunctionLoad(Text code, const FunctionLoadOptions& options = {}) {
  return {Words("FUNCTION", "LOAD", options, code)};
}

// FUNCTION RESTORE: Restores the libraries in a payload returned by FUNCTION DUMP.
inline Command<void> FunctionRestore(Text dump, RestorePolicy policy = RestorePolicy::kAppend) {
  return {Words("FUNCTION", "RESTORE", dump, policy)};
}

// SCRIPT EXISTS: Checks whether scripts are in the script cache.
inline Command<std::vector<bool>> ScriptExists(const Texts& sha1s) {
  return {Words("SCRIPT", "EXISTS", sha1s)};
}

// SCRIPT FLUSH: Removes all scripts from the script cache.
inline Command<void> ScriptFlush(FlushMode mode = FlushMode::kDefault) {
  return {Words("SCRIPT", "FLUSH", mode)};
}

// SCRIPT KILL: Stops the running script, unless it has already written data.
inline Command<void> ScriptKill() { return {Words("SCRIPT", "KILL")}; }

// SCRIPT LOAD: Adds a script to the cache for EVALSHA and returns its SHA1 digest.
inline Command<std::string> ScriptLoad(Text script) { return {Words("SCRIPT", "LOAD", script)}; }

// SCRIPT SHOW: Returns the source code of a script in the script cache.
// Returns the SHA-1 digest that EvalSha takes.
inline Command<std::string> ScriptShow(Text sha1) { return {Words("SCRIPT", "SHOW", sha1)}; }

}  // namespace holdfast::cmd
