#include "engine/script/redis_functions.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>
#include <lua5.1/lua.hpp>
#include <span>
#include <string>

#include "engine/script/errors.h"
#include "engine/script/interpreter.h"
#include "engine/script/libraries/guards.h"
#include "engine/script/to_lua.h"
#include "holdfast/check.h"
#include "holdfast/double_text.h"

namespace holdfast::script {
namespace {

// What redis.set_repl takes: bits.
constexpr int kReplNone = 0;
constexpr int kReplAof = 1;
constexpr int kReplReplica = 2;
constexpr int kReplAll = kReplAof | kReplReplica;

RunState& RunOf(lua_State* lua) {
  RunState* const run = Interpreter::Of(lua).run();
  HF_CHECK(run != nullptr);
  return *run;
}

// A number as text that no digit is lost from. It stays on the stack, where the view points to.
std::string_view ArgumentText(lua_State* lua, int index) {
  if (lua_type(lua, index) == LUA_TNUMBER) {
    const double value = lua_tonumber(lua, index);
    if (std::isnan(value) && std::signbit(value)) {
      lua_pushliteral(lua, "-nan");
    } else {
      const DoubleText text(value == 0 ? 0 : value);
      lua_pushlstring(lua, text.view().data(), text.view().size());
    }
    lua_replace(lua, index);
  }
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return {text, size};
}

// Null: the error is on the top of the stack.
const std::vector<std::string_view>* ReadArguments(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    PushError(lua, "Please specify at least one argument for this redis lib call");
    return nullptr;
  }
  std::vector<std::string_view>& args = Interpreter::Of(lua).args();
  args.clear();
  for (int index = 1; index <= count; ++index) {
    if (lua_isstring(lua, index) == 0) {
      PushError(lua, "Lua redis lib command arguments must be strings or integers");
      return nullptr;
    }
    args.push_back(ArgumentText(lua, index));
  }
  return &args;
}

// An exception in the middle of a command ends the process, as it does outside of scripts. If Lua
// caught it, the script would continue after half a command, and that would be logged.
bool CallHost(Host& host, std::span<const std::string_view> args, ReplySink& reply) noexcept {
  return host.Call(args, reply);
}

// The reply as a value on the stack. True: it is an error.
bool CallCommand(lua_State* lua) {
  Interpreter& interpreter = Interpreter::Of(lua);
  RunState& run = RunOf(lua);
  interpreter.RaiseIfLeft(lua);
  const auto* const args = ReadArguments(lua);
  if (args == nullptr) return true;
  // Each level of a reply takes some slots, and in the middle of one nothing may fail.
  constexpr int kManyArguments = LUAI_MAXCSTACK / 2;
  lua_State* const stack = lua_gettop(lua) < kManyArguments ? lua : lua_newthread(lua);
  LuaReply reply(stack, run.protocol);
  interpreter.SetBounded(false);  // no error of Lua's may pass through the store
  const bool goes_on = CallHost(run.host, *args, reply);
  interpreter.SetBounded(true);
  if (!goes_on) interpreter.Leave(lua);
  HF_CHECK(reply.whole());
  if (stack != lua) lua_xmove(stack, lua, 1);
  return reply.is_error();
}

int Call(lua_State* lua) { return CallCommand(lua) ? lua_error(lua) : 1; }

int ProtectedRedisCall(lua_State* lua) {
  CallCommand(lua);
  return 1;
}

int Sha1(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "wrong number of arguments");
  size_t size = 0;
  const char* text = lua_tolstring(lua, 1, &size);
  const std::string digest = Interpreter::Of(lua).Sha1Hex({text, text == nullptr ? 0 : size});
  lua_pushlstring(lua, digest.data(), digest.size());
  return 1;
}

// Whether there is one argument, a string. If not, the error is pushed.
bool TakesOneString(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  PushError(lua, "wrong number or type of arguments");
  return false;
}

int ErrorReply(lua_State* lua) {
  if (!TakesOneString(lua)) return 1;
  const std::string text = lua_tostring(lua, 1);
  PushError(lua, text.starts_with('-') ? text : "-" + text);
  return 1;
}

int StatusReply(lua_State* lua) {
  if (!TakesOneString(lua)) return 1;
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int Log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) return RaiseError(lua, "redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return RaiseError(lua, "First argument must be a number (log level).");
  }
  const double level = std::trunc(lua_tonumber(lua, 1));
  if (!(level >= 0 && level <= static_cast<double>(LogLevel::kWarning))) {
    return RaiseError(lua, "Invalid debug level.");
  }
  constexpr size_t kMostLineBytes = 1 << 20;  // one long string may be passed thousands of times
  std::string line;
  for (int index = 2; index <= count && line.size() < kMostLineBytes; ++index) {
    size_t size = 0;
    const char* const text = lua_tolstring(lua, index, &size);
    if (text == nullptr) continue;
    if (index > 2) line += ' ';
    line.append(text, std::min(size, kMostLineBytes - line.size()));
  }
  RunOf(lua).host.Log(static_cast<LogLevel>(level), line);
  return 0;
}

int SetProtocol(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "redis.setresp() requires one argument.");
  const double protocol = std::trunc(lua_tonumber(lua, 1));
  if (protocol != 2 && protocol != 3) return RaiseError(lua, "RESP version must be 2 or 3.");
  RunOf(lua).protocol = static_cast<int>(protocol);
  return 0;
}

int SetReplication(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "redis.set_repl() requires one argument.");
  const double value = std::trunc(lua_tonumber(lua, 1));
  if (!(value >= kReplNone && value <= kReplAll)) {
    return RaiseError(lua,
                      "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                      "REPL_NONE.");
  }
  const int flags = static_cast<int>(value);
  RunOf(lua).host.SetPropagation((flags & kReplAof) != 0, (flags & kReplReplica) != 0);
  return 0;
}

int CheckPermission(lua_State* lua) {
  const auto* const args = ReadArguments(lua);
  if (args == nullptr) return lua_error(lua);
  const Host::Permission permission = RunOf(lua).host.Check(*args);
  if (permission == Host::Permission::kNoSuchCommand) {
    return RaiseError(lua, "Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, permission == Host::Permission::kGranted ? 1 : 0);
  return 1;
}

// Outside of the debugger there is nothing to stop or to tell.
int Breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}
int Debug(lua_State*) { return 0; }
// Always so since Redis 7.
int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int RandomNumber(lua_State* lua) {
  constexpr uint32_t kRange = std::numeric_limits<int32_t>::max();
  const double part = static_cast<double>(Interpreter::Of(lua).random().Next() % kRange) / kRange;
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, part);
    return 1;
  }
  if (count > 2) return luaL_error(lua, "wrong number of arguments");
  const double low = count == 1 ? 1 : luaL_checkint(lua, 1);
  const double high = luaL_checkint(lua, count);
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(part * (high - low + 1)) + low);
  return 1;
}

int SeedRandom(lua_State* lua) {
  Interpreter::Of(lua).random().Seed(luaL_checkint(lua, 1));
  return 0;
}

constexpr luaL_Reg kRedisFunctions[] = {
    {"call", Guarded<Call>},
    {"pcall", Guarded<ProtectedRedisCall>},
    {"sha1hex", Guarded<Sha1>},
    {"error_reply", Guarded<ErrorReply>},
    {"status_reply", Guarded<StatusReply>},
    {"setresp", Guarded<SetProtocol>},
    {"set_repl", Guarded<SetReplication>},
    {"acl_check_cmd", Guarded<CheckPermission>},
};
constexpr luaL_Reg kDebugging[] = {
    {"breakpoint", Breakpoint}, {"debug", Debug}, {"replicate_commands", ReplicateCommands}};
constexpr luaL_Reg kRandom[] = {{"random", RandomNumber}, {"randomseed", SeedRandom}};

struct Constant {
  const char* name;
  int value;
};
constexpr Constant kReplication[] = {{"REPL_NONE", kReplNone},
                                     {"REPL_AOF", kReplAof},
                                     {"REPL_SLAVE", kReplReplica},
                                     {"REPL_REPLICA", kReplReplica},
                                     {"REPL_ALL", kReplAll}};
constexpr Constant kLogLevels[] = {
    {"LOG_DEBUG", static_cast<int>(LogLevel::kDebug)},
    {"LOG_VERBOSE", static_cast<int>(LogLevel::kVerbose)},
    {"LOG_NOTICE", static_cast<int>(LogLevel::kNotice)},
    {"LOG_WARNING", static_cast<int>(LogLevel::kWarning)},
};

void Put(lua_State* lua, std::span<const luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

void Put(lua_State* lua, std::span<const Constant> constants) {
  for (const Constant& constant : constants) {
    lua_pushinteger(lua, constant.value);
    lua_setfield(lua, -2, constant.name);
  }
}

// "7.2.0": 0x070200.
int VersionNumber(std::string_view version) {
  int number = 0;
  int part = 0;
  for (const char c : version) {
    if (c == '.') {
      number = (number << 8) | part;
      part = 0;
    } else {
      part = part * 10 + (c - '0');
    }
  }
  return (number << 8) | part;
}

}  // namespace

void PushRedisOfLoading(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, Guarded<Log>);
  lua_setfield(lua, -2, "log");
  Put(lua, kLogLevels);
  const std::string_view version = Interpreter::Of(lua).options().redis_version;
  for (const char* const name : {"REDIS_VERSION", "VALKEY_VERSION"}) {
    lua_pushlstring(lua, version.data(), version.size());
    lua_setfield(lua, -2, name);
  }
  for (const char* const name : {"REDIS_VERSION_NUM", "VALKEY_VERSION_NUM"}) {
    lua_pushinteger(lua, VersionNumber(version));
    lua_setfield(lua, -2, name);
  }
  // Only scripts that were written for Valkey read this field.
  lua_pushliteral(lua, "valkey");
  lua_setfield(lua, -2, "SERVER_NAME");
}

void PushRedis(lua_State* lua) {
  PushRedisOfLoading(lua);
  Put(lua, kRedisFunctions);
  Put(lua, kReplication);
}

void AddDebugging(lua_State* lua) { Put(lua, kDebugging); }

void PutRandomFunctions(lua_State* lua) { Put(lua, kRandom); }

}  // namespace holdfast::script
