#include "engine/script/script_cache.h"

#include <algorithm>
#include <iterator>
#include <lua5.1/lua.hpp>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::script {

ScriptCache::ScriptCache(lua_State* lua) : lua_(lua) {
  lua_newtable(lua_);
  functions_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
}

ScriptCache::Index::const_iterator ScriptCache::Locate(std::string_view sha) const {
  constexpr size_t kShaDigits = 40;
  return sha.size() == kShaDigits ? by_sha_.find(InLowerCase(sha)) : by_sha_.end();
}

const Script* ScriptCache::Find(std::string_view sha) const {
  const auto found = Locate(sha);
  return found == by_sha_.end() ? nullptr : &found->second->script;
}

const Script* ScriptCache::UseSha(std::string_view sha) {
  const auto found = Locate(sha);
  return found == by_sha_.end() ? nullptr : Use(found->second, Retention::kEvictable);
}

const Script* ScriptCache::UseText(std::string_view body, Retention retention) {
  const auto found = by_text_.find(body);
  return found == by_text_.end() ? nullptr : Use(found->second, retention);
}

const Script* ScriptCache::Use(Entries::iterator entry, Retention retention) {
  if (entry->retention == Retention::kUntilFlush) return &entry->script;
  entry->retention = retention;
  if (retention == Retention::kUntilFlush) evictable_bytes_ -= entry->bytes();
  Entries& target = retention == Retention::kUntilFlush ? permanent_ : evictable_;
  target.splice(target.begin(), evictable_, entry);
  return &entry->script;
}

const Script& ScriptCache::Add(Script script, size_t lua_bytes, Retention retention) {
  evictable_.push_front(
      {.script = std::move(script), .lua_bytes = lua_bytes, .retention = Retention::kEvictable});
  const auto entry = evictable_.begin();
  HF_CHECK(by_sha_.emplace(entry->script.sha, entry).second);
  by_text_.emplace(entry->script.body, entry);
  text_bytes_ += entry->script.body.size();
  evictable_bytes_ += entry->bytes();
  peak_size_ = std::max(peak_size_, size());
  PushPlaceOf(entry->script);
  lua_pushvalue(lua_, -3);
  lua_rawset(lua_, -3);
  lua_pop(lua_, 2);
  return *Use(entry, retention);
}

// Pushes the table of functions and the script's key in it.
void ScriptCache::PushPlaceOf(const Script& script) const {
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, functions_);
  lua_pushlightuserdata(lua_, const_cast<Script*>(&script));
}

void ScriptCache::PushFunction(const Script& script) const {
  PushPlaceOf(script);
  lua_rawget(lua_, -2);
  lua_remove(lua_, -2);
}

size_t ScriptCache::Evict(Entries::iterator entry) {
  const size_t lua_bytes = entry->lua_bytes;
  PushPlaceOf(entry->script);
  lua_pushnil(lua_);
  lua_rawset(lua_, -3);
  lua_pop(lua_, 1);
  by_sha_.erase(entry->script.sha);
  by_text_.erase(entry->script.body);
  text_bytes_ -= entry->script.body.size();
  evictable_bytes_ -= entry->bytes();
  evictable_.erase(entry);
  ++evictions_;
  return lua_bytes;
}

size_t ScriptCache::EvictTo(size_t most_bytes) {
  if (evictable_bytes_ <= most_bytes) [[likely]]
    return 0;
  size_t garbage_bytes = 0;
  // A new script that can never fit must not push all the others out first.
  while (!evictable_.empty() && evictable_.front().bytes() > most_bytes)
    garbage_bytes += Evict(evictable_.begin());
  while (evictable_bytes_ > most_bytes) garbage_bytes += Evict(std::prev(evictable_.end()));
  if (size() < peak_size_ / 2) garbage_bytes += ShrinkTables();
  return garbage_bytes;
}

// Hash tables keep their size when entries are removed. Returns about how much garbage the old
// table of functions is.
size_t ScriptCache::ShrinkTables() {
  constexpr size_t kLuaNodeBytes = 40;
  lua_createtable(lua_, 0, static_cast<int>(size()));
  for (const auto& [sha, entry] : by_sha_) {
    lua_pushlightuserdata(lua_, &entry->script);
    PushFunction(entry->script);
    lua_rawset(lua_, -3);
  }
  lua_rawseti(lua_, LUA_REGISTRYINDEX, functions_);
  by_sha_.rehash(0);
  by_text_.rehash(0);
  return kLuaNodeBytes * std::exchange(peak_size_, size());
}

void ScriptCache::Clear() {
  by_sha_.clear();
  by_text_.clear();
  evictable_.clear();
  permanent_.clear();
  text_bytes_ = 0;
  evictable_bytes_ = 0;
  ShrinkTables();
}

}  // namespace holdfast::script
