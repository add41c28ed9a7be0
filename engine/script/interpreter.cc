#include "engine/script/interpreter.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <lua5.1/lua.hpp>

#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/plain_locale.h"

// AddressSanitizer sees what is done to a block only if that was allocated for itself.
#if defined(__SANITIZE_ADDRESS__)
#define HF_EACH_BLOCK_ALONE 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HF_EACH_BLOCK_ALONE 1
#endif
#endif

namespace holdfast::script {
namespace {

#ifdef HF_EACH_BLOCK_ALONE
constexpr bool IsSmall(size_t) { return false; }
#else
constexpr bool IsSmall(size_t bytes) { return SmallBlocks::Takes(bytes); }
#endif

constexpr int kMostInstructionsBetweenTicks = 10000;
// An instruction may copy a text as long as any: with long ones there are fewer between two ticks.
constexpr size_t kBytesBetweenTicks = size_t{1} << 30;
constexpr size_t kLargeBytes = 4 << 10;
constexpr size_t kUsualBytes = kBytesBetweenTicks / kMostInstructionsBetweenTicks;
// Of the pattern matcher, which does about as much in the same time.
constexpr size_t kStepsBetweenTicks = 10000;

void OnCount(lua_State* lua, lua_Debug*) {
  Interpreter& interpreter = Interpreter::Of(lua);
  if (interpreter.needs_collection()) interpreter.Collect(lua);
  interpreter.Tick(lua);
}

// Calls the function that is its first argument with the second. Made once: lua_cpcall would make a
// value, and with it garbage, for every run.
int CallGiven(lua_State* lua) {
  const auto function = reinterpret_cast<lua_CFunction>(lua_touserdata(lua, 1));
  lua_remove(lua, 1);
  return function(lua);
}

}  // namespace

Interpreter::Interpreter(const Options& options)
    : options_(options), lua_(lua_newstate(Allocate, this)), running_(lua_) {
  HF_CHECK(lua_ != nullptr);
  // For good: coroutines inherit it when they are made, which may be while a library is loaded.
  SetPace(kUsualBytes);
  lua_pushcfunction(lua_, CallGiven);
  call_given_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
}

Interpreter::~Interpreter() {
  HF_CHECK(run_ == nullptr);
  lua_close(lua_);
}

Interpreter& Interpreter::Of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<Interpreter*>(self);
}

std::string Interpreter::Sha1Hex(std::string_view bytes) const {
  return BytesInHex(options_.sha1(bytes));
}

void Interpreter::CountBytes(size_t before, size_t now) {
  used_bytes_.store(used_bytes() + now - before, std::memory_order_relaxed);
}

void Interpreter::Free(void* block, size_t bytes) {
  if (block == nullptr) return;
  IsSmall(bytes) ? small_blocks_.GiveBack(block, bytes) : std::free(block);
}

// `block` may be null: there is none yet. Null: there is no memory, and the block is as it was.
void* Interpreter::Resize(void* block, size_t old_bytes, size_t bytes) {
  const bool was_small = IsSmall(old_bytes);
  const bool is_small = IsSmall(bytes);
  if (!was_small && !is_small) return std::realloc(block, bytes);
  if (was_small && is_small && SmallBlocks::AreAlike(old_bytes, bytes)) return block;
  void* const resized = is_small ? small_blocks_.Take(bytes) : std::malloc(bytes);
  if (resized == nullptr || block == nullptr) return resized;
  std::memcpy(resized, block, std::min(old_bytes, bytes));
  Free(block, old_bytes);
  return resized;
}

void Interpreter::SetPace(size_t longest_bytes) {
  longest_bytes_ = longest_bytes;
  instructions_between_ticks_ =
      static_cast<int>(std::max<size_t>(kBytesBetweenTicks / longest_bytes, 1));
  TickAtPace(running_);
}

// Setting the hook begins to count anew, so only where the pace has changed.
void Interpreter::TickAtPace(lua_State* thread) const {
  const int instructions = needs_collection_ ? 1 : instructions_between_ticks_;
  if (lua_gethookcount(thread) == instructions) return;
  lua_sethook(thread, OnCount, LUA_MASKCOUNT, instructions);
}

void Interpreter::SwitchTo(lua_State* thread) {
  running_ = thread;
  TickAtPace(thread);
}

// Lua 5.1 cannot collect garbage inside an allocation, and by itself it waits until its memory has
// doubled. So an allocation may pass the limit by up to a half, and the hook collects before the
// next instruction. If too much is still alive then, all further growth is refused.
bool Interpreter::Admits(size_t old_bytes, size_t bytes) {
  const size_t total = used_bytes() + bytes - old_bytes;
  if (total <= collect_above_bytes_) [[likely]]
    return true;
  needs_collection_ = true;
  TickAtPace(running_);
  const size_t most = options_.most_bytes;
  return !bounded_ || (!over_limit_ && bytes < most && total <= most + most / 2);
}

void Interpreter::Collect(lua_State* lua) {
  // Lua only halves its string table and its buffer for concatenation in each cycle.
  constexpr size_t kWorthwhilePart = 8;
  size_t before = 0;
  do {
    before = used_bytes();
    lua_gc(lua, LUA_GCCOLLECT, 0);
  } while (used_bytes() < before - before / kWorthwhilePart);
  const size_t most = options_.most_bytes;
  over_limit_ = used_bytes() > most;
  // Some slack keeps a script just below the limit from collecting all the time.
  constexpr size_t kSlackPart = 16;
  collect_above_bytes_ = over_limit_ ? most : std::max(most, used_bytes() + most / kSlackPart);
  needs_collection_ = false;
  TickAtPace(running_);
}

bool Interpreter::MakeRoom(lua_State* lua, size_t bytes) {
  if (used_bytes() + bytes > collect_above_bytes_) Collect(lua);
  return used_bytes() + bytes <= collect_above_bytes_;
}

void* Interpreter::Allocate(void* self, void* block, size_t old_bytes, size_t bytes) {
  auto& interpreter = *static_cast<Interpreter*>(self);
  if (bytes == 0) {
    interpreter.Free(block, old_bytes);
    interpreter.CountBytes(old_bytes, 0);
    return nullptr;
  }
  if (bytes > old_bytes && !interpreter.Admits(old_bytes, bytes)) return nullptr;
  void* const grown = interpreter.Resize(block, old_bytes, bytes);
  if (grown == nullptr) {
    HF_CHECK(interpreter.bounded_);  // like operator new, which has no answer either
    interpreter.needs_collection_ = true;
    interpreter.TickAtPace(interpreter.running_);
    return nullptr;
  }
  interpreter.CountBytes(old_bytes, bytes);
  interpreter.allocated_bytes_ += bytes - old_bytes;
  interpreter.made_large_ |= bytes > kLargeBytes;
  // What is new; arrays grow, and no instruction walks them. A new pace begins to count anew, so it
  // comes once they are twice as long.
  if (block == nullptr && bytes > interpreter.longest_bytes_) [[unlikely]] {
    interpreter.SetPace(std::bit_ceil(bytes));
  }
  return grown;
}

bool Interpreter::Protected(int (*function)(lua_State*), void* data) {
  const PlainLocale plain;  // Lua reads and writes numbers, and compares texts, by the thread's
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, call_given_);
  lua_pushlightuserdata(lua_, reinterpret_cast<void*>(function));
  lua_pushlightuserdata(lua_, data);
  const int status = lua_pcall(lua_, 2, 0, 0);
  if (status != 0) lua_settop(lua_, 0);
  HF_CHECK(lua_gettop(lua_) == 0);
  return status == 0;
}

void Interpreter::Begin(RunState& run, uint64_t seed) {
  HF_CHECK(run_ == nullptr);
  run_ = &run;
  charged_ = 0;
  running_ = lua_;
  if (longest_bytes_ != kUsualBytes) SetPace(kUsualBytes);
  bounded_ = true;
  random_.Seed(static_cast<int32_t>(seed ^ (seed >> 32)));
}

void Interpreter::End() {
  HF_CHECK(run_ != nullptr);
  run_ = nullptr;
  bounded_ = false;
}

void Interpreter::Tick(lua_State* lua) {
  if (run_ == nullptr) return;
  if (run_->left || !run_->host.Tick()) Leave(lua);
}

void Interpreter::Charge(lua_State* lua, size_t steps) {
  charged_ += steps;
  if (charged_ < kStepsBetweenTicks) return;
  charged_ = 0;
  Tick(lua);
}

void Interpreter::RaiseIfLeft(lua_State* lua) {
  if (run_ != nullptr && run_->left) Leave(lua);
}

void Interpreter::Leave(lua_State* lua) {
  HF_CHECK(run_ != nullptr);
  if (!run_->left) {
    run_->left = true;
    lua_Debug place;
    for (int level = 0; lua_getstack(lua, level, &place) == 1; ++level) {
      lua_getinfo(lua, "Sl", &place);
      if (place.currentline < 0) continue;  // a function of ours
      run_->left_at = std::string(place.source) + ":" + std::to_string(place.currentline);
      break;
    }
  }
  lua_pushliteral(lua, "the script was aborted");
  lua_error(lua);
  __builtin_unreachable();
}

}  // namespace holdfast::script
