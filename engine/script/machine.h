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
  uint64_t seed = 0;  // of math.random: a run that is repeated with it does the same
};

struct Ending {
  // The host had the script left (Host::Call, Host::Tick), and nothing was replied. If it was
  // killed the reply's end is `place`: "script: SHA, on @user_script:3."
  bool left = false;
  std::string place;
  // Whether the reply has errors, and the codes of those to be counted: all but the errors of
  // commands, which were counted when these were run.
  bool has_errors = false;
  std::vector<std::string> uncounted_errors;
};

class Machine {
 public:
  explicit Machine(const Options& options);

  // SCRIPT LOAD, EVAL: compiles what is new. The script is there until FlushScripts or, if it is
  // evictable, until Trim. A `host` gets ticks during a long compilation and may end it.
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

  // FUNCTION LOAD. The library's name. The host is asked for ticks, and to log; the loading is
  // given up if a tick says so.
  std::expected<std::string, std::string> Load(std::string_view code, bool replace, Host& host);
  // FUNCTION RESTORE, and what a start finds: all of them or none.
  enum class Restoring : uint8_t { kAppend, kReplace, kFlush };
  std::expected<void, std::string> Restore(std::span<const std::string_view> codes,
                                           Restoring policy, Host& host);
  bool Delete(std::string_view library) { return libraries_.Remove(library); }
  void FlushFunctions();
  const LibrarySet& libraries() const { return libraries_; }
  Ending Run(const Callee& callee, const Arguments& arguments, Host& host, ReplySink& reply);

  // By who has it: something runs, which may have called who asks.
  bool IsBusy() const { return interpreter_.run() != nullptr; }

  // Lua's memory, of scripts and functions together. Any thread.
  size_t used_bytes() const { return interpreter_.used_bytes(); }

 private:
  struct Task;

  static int RunTask(lua_State* lua);
  Ending RunProtected(Task& task, uint64_t seed);
  std::expected<LoadedLibrary, std::string> LoadOne(std::string_view code, const LibrarySet& beside,
                                                    Host& host);
  // The error's text, or nothing.
  std::string Register(const References& lines, Registration& registration, Host& host);
  void DropArguments();
  bool CollectGarbage(size_t kept_bytes);

  Interpreter interpreter_;
  ScriptCache cache_;
  LibrarySet libraries_;
  size_t collected_to_bytes_ = 0;
};

}  // namespace holdfast::script
