#include "engine/script/reply_size.h"

#include <lua5.1/lua.hpp>
#include <map>
#include <tuple>

#include "engine/script/host.h"

namespace holdfast::script {
namespace {

constexpr size_t kSmallReplyElements = 10'000;
constexpr size_t kSmallReplyBytes = 1 << 20;

// The fast path for ordinary replies. It counts every key and value that can be reached, which is
// an upper bound and needs no lookups of field names.
class QuickBound {
 public:
  explicit QuickBound(lua_State* lua) : lua_(lua) {}

  // It may leave values on the stack when it returns false.
  bool Fits(int depth) {
    constexpr int kMostLevels = 4;
    constexpr size_t kMostValues = 2 * kSmallReplyElements;
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) bytes_ += lua_objlen(lua_, -1);
    if (++values_ > kMostValues || bytes_ > kSmallReplyBytes) return false;
    if (type != LUA_TTABLE) return true;
    if (depth == kMostLevels) return false;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      if (!Fits(depth + 1)) return false;
      lua_pop(lua_, 1);
      if (lua_istable(lua_, -1) || !Fits(depth + 1)) return false;
    }
    return true;
  }

 private:
  lua_State* const lua_;
  size_t values_ = 0;
  size_t bytes_ = 0;
};

// Visits the same values as ReplyValue, but remembers the sizes of tables, so that a shared table
// is not walked again.
class ReplyMeter {
 public:
  ReplyMeter(lua_State* lua, const ReplyLimits& limits, Host& host)
      : lua_(lua), limits_(limits), host_(host) {}

  ReplySize Measure() {
    if (!CountTop(0)) return interrupted_ ? ReplySize::kInterrupted : ReplySize::kTooLarge;
    const bool is_small =
        total_.elements <= kSmallReplyElements && total_.bytes <= kSmallReplyBytes;
    return is_small ? ReplySize::kSmall : ReplySize::kLarge;
  }

 private:
  using Place = std::tuple<const void*, int, int>;
  struct Size {
    size_t elements = 0;
    size_t bytes = 0;
  };

  // Counts the value on the top of the stack and pops it.
  bool CountValue(int depth) {
    if (!CountTop(depth)) return false;
    lua_pop(lua_, 1);
    return true;
  }

  // Returns false when measuring has to end, and may then leave further values on the stack.
  bool CountTop(int depth) {
    constexpr size_t kValuesBetweenTicks = 4096;
    interrupted_ = ++visited_ % kValuesBetweenTicks == 0 && !host_.Tick();
    if (interrupted_) return false;
    ++total_.elements;
    if (lua_type(lua_, -1) == LUA_TSTRING) total_.bytes += lua_objlen(lua_, -1);
    const bool descends = lua_istable(lua_, -1) && depth < limits_.depth &&
                          lua_checkstack(lua_, kSlotsPerReplyLevel) != 0;
    if (descends && !CountTable(depth)) return false;
    return total_.elements <= limits_.elements && total_.bytes <= limits_.bytes;
  }

  bool CountTable(int depth) {
    if (CountIfKnown(depth)) return true;
    const size_t elements_before = total_.elements;
    const size_t bytes_before = total_.bytes;
    if (!CountContents(depth + 1)) return false;
    Remember(depth, total_.elements - elements_before, total_.bytes - bytes_before);
    return true;
  }

  // The size of a table that contains itself depends on how deep it may still be nested.
  Place PlaceOfTop(int depth) const { return {lua_topointer(lua_, -1), depth, lua_gettop(lua_)}; }

  // These two are not inlined, so that the frames of the recursion stay small.
  [[gnu::noinline]] bool CountIfKnown(int depth) {
    const auto known = sizes_.find(PlaceOfTop(depth));
    if (known == sizes_.end()) return false;
    total_.elements += known->second.elements;
    total_.bytes += known->second.bytes;
    return true;
  }
  [[gnu::noinline]] void Remember(int depth, size_t elements, size_t bytes) {
    constexpr size_t kElementsWorthRemembering = 16;
    if (elements >= kElementsWorthRemembering)
      sizes_.emplace(PlaceOfTop(depth), Size{.elements = elements, .bytes = bytes});
  }

  bool CountContents(int depth) {
    if (CountText("err") || CountText("ok")) return true;
    if (PushField("double", LUA_TNUMBER)) {
      lua_pop(lua_, 1);
      return true;
    }
    if (CountText("big_number") || CountVerbatim()) return true;
    if (PushField("map", LUA_TTABLE)) return CountFields(depth, true);
    if (PushField("set", LUA_TTABLE)) return CountFields(depth, false);
    for (int i = 1;; ++i) {
      lua_rawgeti(lua_, -1, i);
      if (lua_isnil(lua_, -1)) break;
      if (!CountValue(depth)) return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  // Counts the table on the top of the stack and pops it.
  bool CountFields(int depth, bool with_values) {
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      if (!with_values) lua_pop(lua_, 1);
      lua_pushvalue(lua_, with_values ? -2 : -1);
      if (!CountValue(depth) || (with_values && !CountValue(depth))) return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  bool CountVerbatim() {
    if (!PushField("verbatim_string", LUA_TTABLE)) return false;
    const bool counted = CountText("format") && CountText("string");
    lua_pop(lua_, 1);
    return counted;
  }

  bool CountText(const char* field) {
    if (!PushField(field, LUA_TSTRING)) return false;
    total_.bytes += lua_objlen(lua_, -1);
    lua_pop(lua_, 1);
    return true;
  }

  // Pushes nothing and returns false if the table has no field of this name and type.
  bool PushField(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  lua_State* const lua_;
  const ReplyLimits& limits_;
  Host& host_;
  Size total_;
  size_t visited_ = 0;
  bool interrupted_ = false;
  std::map<Place, Size> sizes_;
};

}  // namespace

ReplySize MeasureReply(lua_State* lua, const ReplyLimits& limits, Host& host) {
  const int top = lua_gettop(lua);
  const bool is_small = QuickBound(lua).Fits(0);
  lua_settop(lua, top);
  if (is_small) return ReplySize::kSmall;
  const ReplySize size = ReplyMeter(lua, limits, host).Measure();
  lua_settop(lua, top);
  return size;
}

}  // namespace holdfast::script
