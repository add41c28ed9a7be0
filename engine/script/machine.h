// Runs scripts and functions. A store has one machine, which only the thread that holds the script
// lock uses. The machine knows no store: the Host that comes with each call runs the commands.
// Errors are replies or their texts, such as "ERR Error compiling script ...".
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/script/header_line.h"
#include "engine/script/host.h"
#include "engine/script/interpreter.h"
#include "engine/script/library.h"
#include "engine/script/script_cache.h"
#include "holdfast/text.h"

namespace holdfast::script {

inline constexpr std::string_view kKilledWhileCompilingText =
    "ERR Script killed by user with SCRIPT KILL... It was being compiled.";

struct Arguments {
  std::span<const std::string_view> keys;
  std::span<const std::string_view> args;
  uint64_t seed = 0;  // It seeds math.random, so that a repeated run gets the same numbers.
};

struct Ending {
  // `left` is true if the host aborted the script (Host::Call, Host::Tick), which then has no
  // reply. The error for a killed script ends with `place`, as in "script: SHA, on @user_script:3."
  bool left = false;
  std::string place;
  // These say whether the reply contains errors, and list the codes that the caller still has to
  // count. The errors of commands are not listed, because they were counted when the commands ran.
  bool has_errors = false;
  std::vector<std::string> uncounted_errors;
};

class Machine {
 public:
  explicit Machine(const Options& options);

  // Returns the script for SCRIPT LOAD or EVAL, and compiles it unless it is cached. The pointer is
  // valid until FlushScripts or, for an evictable script, until Trim. If there is a `host`, its
  // Tick is called during a long compilation and may abort it.
  std::expected<const Script*, std::string> Compile(std::string_view body,
                                                    Retention retention = Retention::kUntilFlush,
                                                    Host* host = nullptr);
  const Script* Find(std::string_view sha) const { return cache_.Find(sha); }
  ScriptCache& cache() { return cache_; }
  Ending Run(const Script& script, const Arguments& arguments, Host& host, ReplySink& reply);
  void FlushScripts();
  size_t scripts() const { return cache_.size(); }
  // Evicts scripts until the evictable ones take at most `share_bytes`, and collects garbage if
  // there is more than half as much. Returns whether it did either. Nothing may be running.
  bool Trim(size_t share_bytes);

  // Loads a library for FUNCTION LOAD, and returns its name. The host receives the library's log
  // lines, and aborts the load by returning false from Tick.
  std::expected<std::string, std::string> Load(std::string_view code, bool replace, Host& host);
  // Restore loads libraries for FUNCTION RESTORE and at startup. It loads all of them or none.
  enum class Restoring : uint8_t { kAppend, kReplace, kFlush };
  std::expected<void, std::string> Restore(std::span<const std::string_view> codes,
                                           Restoring policy, Host& host);
  bool Delete(std::string_view library) { return libraries_.Remove(library); }
  void FlushFunctions();
  const LibrarySet& libraries() const { return libraries_; }
  Ending Run(const Callee& callee, const Arguments& arguments, Host& host, ReplySink& reply);

  // Returns whether a script is running, possibly the caller's own. Requires the script lock.
  bool IsBusy() const { return interpreter_.run() != nullptr; }

  // Returns the memory that Lua uses for scripts and functions together. Any thread may call it.
  size_t used_bytes() const { return interpreter_.used_bytes(); }

 private:
  struct Task;

  static int RunTask(lua_State* lua);
  Ending RunProtected(Task& task, uint64_t seed);
  std::expected<LoadedLibrary, std::string> LoadOne(std::string_view code, const LibrarySet& beside,
                                                    Host& host);
  // Runs a library's top-level code. Returns the text of the error, or an empty string on success.
  std::string Register(const References& lines, Registration& registration, Host& host);
  void DropArguments();
  bool CollectGarbage(size_t kept_bytes);

  Interpreter interpreter_;
  ScriptCache cache_;
  LibrarySet libraries_;
  size_t collected_to_bytes_ = 0;
};

}  // namespace holdfast::script
