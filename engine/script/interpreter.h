// Holds a Lua state, its memory and its current run. The Machine owns it, and one thread at a time
// uses it. Lua's errors are C++ exceptions, so they run destructors as they unwind. They are raised
// in functions that Lua calls and are caught by the protected call around each run, so none leaves
// this folder.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/script/host.h"
#include "engine/script/random48.h"
#include "engine/script/small_blocks.h"

struct lua_State;

namespace holdfast::script {

class Registration;

// One run of a script or function, or the loading of a library.
struct RunState {
  explicit RunState(Host& its_host) : host(its_host) {}
  Host& host;
  int protocol = 2;                      // redis.setresp
  Registration* registration = nullptr;  // of a library that is being loaded
  bool left = false;                     // void or killed: nothing may catch that
  std::string left_at;                   // "@user_script:3"
};

// All of it outlives the machine.
struct Options {
  std::string_view redis_version;  // as scripts see it: "7.2.0"
  std::array<uint8_t, 20> (*sha1)(std::string_view bytes);
  bool for_module = false;  // what is loaded adds commands, not functions
  // Lua's memory without its garbage. Beyond it a script gets the error "not enough memory". No
  // more than this: there are lengths that Lua keeps in an int.
  size_t most_bytes = size_t{2} << 30;
};

class Interpreter {
 public:
  explicit Interpreter(const Options& options);
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // Also from a coroutine.
  static Interpreter& Of(lua_State* lua);
  lua_State* lua() { return lua_; }
  const Options& options() const { return options_; }
  std::string Sha1Hex(std::string_view bytes) const;
  size_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }  // any thread
  // The sum of all growth so far. Freed blocks are not subtracted.
  size_t allocated_bytes() const { return allocated_bytes_; }
  // Returns whether `bytes` more fit below the limit, and collects garbage if that is needed.
  bool MakeRoom(lua_State* lua, size_t bytes);
  // Runs a full collection.
  void Collect(lua_State* lua);
  // True once the limit was reached, until the next collection.
  bool needs_collection() const { return needs_collection_; }
  Random48& random() { return random_; }
  // The arguments of a call in the making, kept for their memory.
  std::vector<std::string_view>& args() { return args_; }

  // Calls `function` in protected mode with `data` as its sole argument. False: out of memory.
  bool Protected(int (*function)(lua_State*), void* data);

  // Whether anything of more than 4 KiB was made since it was last asked.
  bool TakeMadeLarge() { return std::exchange(made_large_, false); }

  // Null between runs.
  RunState* run() const { return run_; }
  void Begin(RunState& run, uint64_t seed);
  void End();

  // While a reply is made, memory is not refused: half a reply could not be taken back.
  void SetBounded(bool bounded) { bounded_ = bounded; }

  // For functions that Lua calls. Each raises an error in `lua` if the run is void or killed.
  void Tick(lua_State* lua);
  void Charge(lua_State* lua, size_t steps);  // work that no instruction counts
  void RaiseIfLeft(lua_State* lua);           // after whatever catches errors
  [[noreturn]] void Leave(lua_State* lua);

  // For whoever resumes a coroutine: `thread` runs from now on.
  void SwitchTo(lua_State* thread);

 private:
  static void* Allocate(void* self, void* block, size_t old_bytes, size_t bytes);
  void* Resize(void* block, size_t old_bytes, size_t bytes);
  void Free(void* block, size_t bytes);
  void CountBytes(size_t before, size_t now);
  bool Admits(size_t old_bytes, size_t bytes);
  void SetPace(size_t longest_bytes);
  void TickAtPace(lua_State* thread) const;

  const Options options_;
  SmallBlocks small_blocks_;
  std::atomic<size_t> used_bytes_ = 0;  // one thread writes at a time
  size_t allocated_bytes_ = 0;
  size_t collect_above_bytes_ = options_.most_bytes;
  bool needs_collection_ = false;
  bool over_limit_ = false;  // the last collection left more than the limit
  bool bounded_ = false;
  bool made_large_ = false;
  size_t charged_ = 0;
  // Of the texts and hash tables that the run has made. There is no state to set a pace for yet.
  size_t longest_bytes_ = std::numeric_limits<size_t>::max();
  int instructions_between_ticks_ = 0;
  RunState* run_ = nullptr;
  Random48 random_;
  std::vector<std::string_view> args_;
  lua_State* lua_;
  lua_State* running_;  // this, or a coroutine
  int call_given_;      // in the registry
};

}  // namespace holdfast::script
