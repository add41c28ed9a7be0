#include "engine/script/machine.h"

#include <algorithm>
#include <lua5.1/lua.hpp>
#include <optional>

#include "engine/script/catching.h"
#include "engine/script/from_lua.h"
#include "engine/script/libraries/guards.h"
#include "engine/script/loading.h"
#include "engine/script/registration.h"
#include "engine/script/repetition.h"
#include "engine/script/sandbox.h"
#include "holdfast/check.h"
#include "holdfast/plain_locale.h"
#include "holdfast/thread_stack.h"

namespace holdfast::script {
namespace {

// More garbage than this is not left for the next run, which may come late.
constexpr size_t kMostGarbageBytes = 16 << 20;

// The stack with which a script starts at least. Deep nesting may then be an error of the script.
constexpr size_t kScriptStackBytes = 2 * kStackReserveBytes;
// A library must load in every replay if it has loaded once, so it gets enough stack for all the
// nesting that Lua allows.
constexpr size_t kLibraryStackBytes = kLargeStackBytes / 2;

// Runs `call`, which is a protected call of Lua's, and returns its status. If this thread has less
// than `stack_bytes` left, the call runs on a temporary thread while this one waits.
template <typename Call>
int WithStack(lua_State* lua, size_t stack_bytes, const Call& call) {
  if (StackBytesLeft() >= stack_bytes) [[likely]]
    return call();
  int status = 0;
  const Status started = RunOnLargeStack([&] {
    const PlainLocale plain;
    status = call();
  });
  if (started) return status;
  Interpreter::Of(lua).SetBounded(false);
  lua_pushstring(lua, started.error().message.c_str());
  return LUA_ERRMEM;
}

std::string TopText(lua_State* lua) {
  size_t size = 0;
  const char* text = lua_tolstring(lua, -1, &size);
  return text == nullptr ? "unknown error" : std::string(text, size);
}

// A text that is compiled into `functions`, or an error.
struct Compilation {
  std::string_view text;
  const char* name;
  Surroundings surroundings;
  References& functions;
  std::string error;
};

int CompileOne(lua_State* lua) {
  auto& task = *static_cast<Compilation*>(lua_touserdata(lua, 1));
  Enter(lua, task.surroundings);
  const auto compile = [&] { return CompileText(lua, task.text, task.name); };
  const int status = WithStack(lua, kScriptStackBytes, compile);
  Interpreter::Of(lua).SetBounded(false);
  if (status == 0) {
    task.functions.Take();
  } else {
    task.error = TopText(lua);
  }
  return 0;
}

// A field of the table on the top of the stack, or nothing. No metatable is asked: the script is
// over.
std::optional<std::string> FieldText(lua_State* lua, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  std::optional<std::string> text;
  if (lua_isstring(lua, -1) != 0) text = lua_tostring(lua, -1);
  lua_pop(lua, 1);
  return text;
}

// An error that no handler has seen, as a text with its code.
std::string ErrorText(lua_State* lua) {
  if (lua_istable(lua, -1)) return FieldText(lua, "err").value_or("ERR unknown error");
  return "ERR " + TopText(lua);
}

// A library's own lines, which register its functions.
struct Loading {
  const References& code;
  std::string error;
};

int LoadLibrary(lua_State* lua) {
  auto& task = *static_cast<Loading*>(lua_touserdata(lua, 1));
  Enter(lua, Surroundings::kLibrary);
  task.code.Push(0);
  const int status = WithStack(lua, kLibraryStackBytes, [lua] { return lua_pcall(lua, 0, 0, 0); });
  if (status != 0) task.error = ErrorText(lua);
  Enter(lua, Surroundings::kFunction);
  return 0;
}

}  // namespace

// What is called, with what, and how it ended.
struct Machine::Task {
  std::string_view name;
  Surroundings surroundings;
  const ScriptCache& cache;
  const Script* script = nullptr;  // either this
  const Callee* callee = nullptr;  // or this is called
  const Arguments& arguments;
  RunState run;
  ReplySink& reply;
  Ending ending = {};

  std::string Place(const std::string& where) const {
    return "script: " + std::string(name) + ", on " + where + ".";
  }
  void ReplyError(lua_State* lua);  // what is on the top of the stack
  void ReplyOwnError(const std::string& text) {
    reply.Error(text);
    ending.uncounted_errors.emplace_back(reply.error_code());
  }
};

void Machine::Task::ReplyError(lua_State* lua) {
  constexpr size_t kMostShown = 100;
  if (!lua_istable(lua, -1)) {  // Lua had no means to call the handler
    return ReplyOwnError("ERR Error running script " + std::string(name) + ", " +
                         TopText(lua).substr(0, kMostShown));
  }
  std::string text = ErrorText(lua);
  const auto source = FieldText(lua, "source");
  const auto line = FieldText(lua, "line");
  if (source && line) text += " " + Place(*source + ":" + *line);
  IsCountedError(lua) ? reply.Error(text) : ReplyOwnError(text);
}

Machine::Machine(const Options& options) : interpreter_(options), cache_(interpreter_.lua()) {
  HF_CHECK(interpreter_.Protected(BuildSandbox, nullptr));
  CollectGarbage(0);
}

std::expected<const Script*, std::string> Machine::Compile(std::string_view body,
                                                           Retention retention, Host* host) {
  if (const Script* known = cache_.UseText(body, retention); known != nullptr) return known;
  const std::string sha = interpreter_.Sha1Hex(body);
  if (const Script* known = Find(sha); known != nullptr) return known;
  const auto header = ReadScriptHeader(body);
  if (!header) return std::unexpected(header.error());
  References function(interpreter_.lua());
  Compilation task{.text = body.substr(header->bytes),
                   .name = "@user_script",
                   .surroundings = Surroundings::kScript,
                   .functions = function,
                   .error = {}};
  const size_t allocated_before = interpreter_.allocated_bytes();
  std::optional<RunState> run;
  if (host != nullptr) interpreter_.Begin(run.emplace(*host), 0);
  if (!interpreter_.Protected(CompileOne, &task)) task.error = "not enough memory";
  if (run) interpreter_.End();
  if (run && run->left) return std::unexpected(std::string(kKilledWhileCompilingText));
  if (!task.error.empty()) {
    return std::unexpected("ERR Error compiling script (new function): " + task.error);
  }
  Script compiled{
      .sha = sha, .body = std::string(body), .flags = header->flags, .may_repeat = MayRepeat(body)};
  function.Push(0);
  return &cache_.Add(std::move(compiled), interpreter_.allocated_bytes() - allocated_before,
                     retention);
}

bool Machine::Trim(size_t share_bytes) {
  HF_DCHECK(!IsBusy());
  const size_t evicted_bytes = cache_.EvictTo(share_bytes);
  collected_to_bytes_ -= std::min(collected_to_bytes_, evicted_bytes);
  // A collection takes time in proportion to what is alive, so a large heap may keep more garbage.
  const size_t kept_bytes = std::max(share_bytes / 2, collected_to_bytes_ / 4);
  return CollectGarbage(std::min(kept_bytes, kMostGarbageBytes)) || evicted_bytes != 0;
}

void Machine::FlushScripts() {
  cache_.Clear();
  DropArguments();
  CollectGarbage(0);
}

void Machine::FlushFunctions() {
  libraries_ = {};
  CollectGarbage(0);
}

Ending Machine::Run(const Script& script, const Arguments& arguments, Host& host,
                    ReplySink& reply) {
  Task task{.name = script.sha,
            .surroundings = Surroundings::kScript,
            .cache = cache_,
            .script = &script,
            .arguments = arguments,
            .run = RunState(host),
            .reply = reply};
  return RunProtected(task, arguments.seed);
}

Ending Machine::Run(const Callee& callee, const Arguments& arguments, Host& host,
                    ReplySink& reply) {
  Task task{.name = callee.function().name,
            .surroundings = Surroundings::kFunction,
            .cache = cache_,
            .callee = &callee,
            .arguments = arguments,
            .run = RunState(host),
            .reply = reply};
  return RunProtected(task, arguments.seed);
}

Ending Machine::RunProtected(Task& task, uint64_t seed) {
  const uint64_t errors = task.reply.errors();
  interpreter_.Begin(task.run, seed);
  const bool ran = interpreter_.Protected(RunTask, &task);
  interpreter_.End();
  if (!ran) {
    task.ReplyOwnError("ERR Error running script " + std::string(task.name) +
                       ", not enough memory");
  }
  task.ending.has_errors = task.reply.errors() != errors;
  if (interpreter_.TakeMadeLarge()) DropArguments();
  CollectGarbage(kMostGarbageBytes);
  return std::move(task.ending);
}

// Else they are there, and count as memory in use, until the next script has its own.
void Machine::DropArguments() {
  static_cast<void>(interpreter_.Protected(
      [](lua_State* lua) {
        SetArguments(lua, {}, {});
        return 0;
      },
      nullptr));
}

int Machine::RunTask(lua_State* lua) {
  Task& task = *static_cast<Task*>(lua_touserdata(lua, 1));
  lua_settop(lua, 0);
  Enter(lua, task.surroundings);
  PushErrorHandler(lua);
  int arguments = 0;
  if (task.surroundings == Surroundings::kScript) {
    task.cache.PushFunction(*task.script);
    SetArguments(lua, task.arguments.keys, task.arguments.args);
  } else {
    task.callee->in.callbacks->Push(task.callee->index);
    PushTexts(lua, task.arguments.keys);
    PushTexts(lua, task.arguments.args);
    arguments = 2;
  }
  const int status =
      WithStack(lua, kScriptStackBytes, [=] { return lua_pcall(lua, arguments, 1, 1); });
  Interpreter::Of(lua).SetBounded(false);  // nothing fails from here on
  if (task.run.left) {
    task.ending.left = true;
    task.ending.place = task.Place(task.run.left_at);
  } else if (status != 0) {
    task.ReplyError(lua);
  } else if (!ReplyValue(lua, task.run, task.reply, task.ending.uncounted_errors)) {
    task.ending.left = true;
    task.ending.place = task.Place("its reply");
  }
  return 0;
}

std::expected<LoadedLibrary, std::string> Machine::LoadOne(std::string_view code,
                                                           const LibrarySet& beside, Host& host) {
  const auto header = ReadLibraryHeader(code);
  if (!header) return std::unexpected(header.error());
  if (const std::string_view wrong = WrongName(header->name); !wrong.empty()) {
    return std::unexpected("ERR " + std::string(wrong));
  }
  if (!EqualIgnoringCase(header->engine, "lua")) {
    return std::unexpected("ERR Engine '" + header->engine + "' not found");
  }
  if (beside.Has(header->name)) {
    return std::unexpected("ERR Library '" + header->name + "' already exists");
  }
  References lines(interpreter_.lua());
  Compilation compilation{.text = code.substr(header->bytes),
                          .name = "@user_function",
                          .surroundings = Surroundings::kLibrary,
                          .functions = lines,
                          .error = {}};
  if (!interpreter_.Protected(CompileOne, &compilation)) compilation.error = "not enough memory";
  if (!compilation.error.empty()) {
    return std::unexpected("ERR Error compiling function: " + compilation.error);
  }
  Registration registration(interpreter_.lua(), code);
  if (const std::string error = Register(lines, registration, host); !error.empty()) {
    return std::unexpected("ERR Error registering functions: " + error);
  }
  if (registration.functions().empty()) return std::unexpected("ERR No functions registered");
  return LoadedLibrary{std::make_shared<Library>(header->name, std::string(code),
                                                 registration.functions(), registration.commands()),
                       registration.callbacks()};
}

std::string Machine::Register(const References& lines, Registration& registration, Host& host) {
  Loading loading{.code = lines, .error = {}};
  RunState run(host);
  run.registration = &registration;
  host.BeginLibrary();
  interpreter_.Begin(run, 0);
  if (!interpreter_.Protected(LoadLibrary, &loading)) loading.error = "ERR not enough memory";
  interpreter_.End();
  return run.left ? "ERR FUNCTION LOAD timeout" : loading.error;
}

std::expected<std::string, std::string> Machine::Load(std::string_view code, bool replace,
                                                      Host& host) {
  const LibrarySet none;
  const auto loaded = LoadOne(code, replace ? none : libraries_, host);
  if (!loaded) return std::unexpected(loaded.error());
  const auto added = replace ? libraries_.Replace(*loaded) : libraries_.Add(*loaded);
  if (!added) return std::unexpected(added.error());
  return loaded->library->name;
}

std::expected<void, std::string> Machine::Restore(std::span<const std::string_view> codes,
                                                  Restoring policy, Host& host) {
  LibrarySet restored;
  for (const std::string_view code : codes) {
    const auto loaded = LoadOne(code, restored, host);
    if (!loaded) return std::unexpected(loaded.error());
    if (const auto added = restored.Add(*loaded); !added) return added;
  }
  if (policy != Restoring::kFlush) return libraries_.Join(restored, policy == Restoring::kReplace);
  libraries_ = std::move(restored);
  return {};
}

// Of all that was in use when garbage was last collected, `kept_bytes` more may be there.
bool Machine::CollectGarbage(size_t kept_bytes) {
  if (kept_bytes != 0 && interpreter_.used_bytes() < collected_to_bytes_ + kept_bytes &&
      !interpreter_.needs_collection())
    return false;
  interpreter_.Collect(interpreter_.lua());
  collected_to_bytes_ = interpreter_.used_bytes();
  return true;
}

}  // namespace holdfast::script
