#include "engine/script/libraries/json_reader.h"

#include <lua5.1/lua.hpp>

#include "engine/script/libraries/guards.h"

namespace holdfast::script {

using Kind = JsonToken::Kind;

void JsonReader::Push() {
  Push(scanner_.Next());
  const JsonToken end = scanner_.Next();
  if (end.kind != Kind::kEnd) Refuse("the end", end);
}

void JsonReader::Push(const JsonToken& token) {
  switch (token.kind) {
    case Kind::kText:
      return lua_pushlstring(lua_, token.text.data(), token.text.size());
    case Kind::kNumber:
      return lua_pushnumber(lua_, token.number);
    case Kind::kBoolean:
      return lua_pushboolean(lua_, static_cast<int>(token.boolean));
    case Kind::kNull:  // cjson.null: a table cannot hold nil
      return lua_pushlightuserdata(lua_, nullptr);
    case Kind::kObjectBegin:
      return PushObject();
    case Kind::kArrayBegin:
      return PushArray();
    default:
      Refuse("value", token);
  }
}

void JsonReader::Enter(int slots) {
  CheckThreadStack(lua_);
  if (++depth_ > max_depth_ || lua_checkstack(lua_, slots) == 0) {
    luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth_,
               static_cast<int>(scanner_.position()));
  }
  lua_newtable(lua_);
}

void JsonReader::PushObject() {
  Enter(3);
  JsonToken token = scanner_.Next();
  if (token.kind != Kind::kObjectEnd) {
    do {
      if (token.kind != Kind::kText) Refuse("object key string", token);
      Push(token);
      token = scanner_.Next();
      if (token.kind != Kind::kColon) Refuse("colon", token);
      Push(scanner_.Next());
      lua_rawset(lua_, -3);
    } while (GoOn(token, Kind::kObjectEnd, "comma or object end"));
  }
  --depth_;
}

void JsonReader::PushArray() {
  Enter(2);
  JsonToken token = scanner_.Next();
  if (token.kind != Kind::kArrayEnd) {
    int index = 0;
    do {
      Push(token);
      lua_rawseti(lua_, -2, ++index);
    } while (GoOn(token, Kind::kArrayEnd, "comma or array end"));
  }
  --depth_;
}

bool JsonReader::GoOn(JsonToken& token, JsonToken::Kind end, const char* expected) {
  token = scanner_.Next();
  if (token.kind == end) return false;
  if (token.kind != Kind::kComma) Refuse(expected, token);
  token = scanner_.Next();
  return true;
}

void JsonReader::Refuse(const char* expected, const JsonToken& found) {
  luaL_error(lua_, "Expected %s but found %s at character %d", expected, found.Name().data(),
             static_cast<int>(found.position + 1));
  __builtin_unreachable();
}

}  // namespace holdfast::script
