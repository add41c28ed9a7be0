// The global `struct`: numbers and texts as C lays them out, and back.
#include <cstdint>
#include <cstring>
#include <lua5.1/lua.hpp>
#include <string_view>

#include "engine/script/libraries/guards.h"
#include "engine/script/libraries/integers.h"
#include "engine/script/libraries/libraries.h"
#include "engine/script/libraries/output.h"
#include "engine/script/libraries/struct_format.h"

namespace holdfast::script {

namespace {

constexpr size_t kWordSize = sizeof(uint64_t);

// Packing ---------------------------------------------------------------------------------------

// The lowest bytes of the number; those beyond 64 bits are 0, of negative numbers too.
void PackInteger(const StructFormat& format, double number, Output& output) {
  const uint64_t value = ToUnsigned(number);
  for (size_t i = 0; i < format.size(); ++i) {
    const size_t place = format.big_endian() ? format.size() - 1 - i : i;
    output.Add(place < kWordSize ? static_cast<char>(value >> (8 * place)) : '\0');
  }
}

template <typename T>
void PackFloat(const StructFormat& format, T number, Output& output) {
  char bytes[sizeof(T)];
  std::memcpy(bytes, &number, sizeof(T));
  format.Arrange(bytes, sizeof(T));
  output.Add({bytes, sizeof(T)});
}

void PackText(lua_State* lua, const StructFormat& format, int argument, Output& output) {
  size_t length = 0;
  const char* text = luaL_checklstring(lua, argument, &length);
  const size_t size = format.size() == 0 ? length : format.size();
  // The argument after it is blamed: Redis's words.
  luaL_argcheck(lua, length >= size, argument + 1, "string too short");
  output.Add({text, size});
  if (format.letter() == 's') output.Add('\0');
}

// Returns whether it took the argument.
bool PackItem(lua_State* lua, StructFormat& format, int argument, Output& output) {
  if (format.IsInteger()) {
    PackInteger(format, luaL_checknumber(lua, argument), output);
    return true;
  }
  switch (format.letter()) {
    case 'x':
      output.Add('\0');
      return false;
    case 'f':
      PackFloat(format, static_cast<float>(luaL_checknumber(lua, argument)), output);
      return true;
    case 'd':
      PackFloat(format, luaL_checknumber(lua, argument), output);
      return true;
    case 'c':
    case 's':
      PackText(lua, format, argument, output);
      return true;
    default:
      format.Apply();
      return false;
  }
}

int Pack(lua_State* lua) {
  StructFormat format(lua, luaL_checkstring(lua, 1));
  lua_pushnil(lua);  // an argument that is absent is called nil in errors
  Output output(lua);
  int argument = 2;
  while (format.Next()) {
    output.AddZeros(format.PaddingAt(output.size()));
    if (PackItem(lua, format, argument, output)) ++argument;
  }
  output.Push();
  return 1;
}

// Unpacking -------------------------------------------------------------------------------------

double UnpackInteger(const StructFormat& format, const char* data) {
  const size_t size = format.size();
  uint64_t value = 0;
  for (size_t i = 0; i < size; ++i) {  // the highest byte first: what is beyond 64 bits falls out
    value = value << 8 | static_cast<uint8_t>(data[format.big_endian() ? i : size - 1 - i]);
  }
  if (format.letter() < 'a') return static_cast<double>(value);  // a capital: without a sign
  // Of 9 to 15 bytes this takes a bit for the sign that is none, as Redis does on x86-64.
  const uint64_t sign_and_above = ~uint64_t{0} << ((size * 8 - 1) & 63);
  if ((value & sign_and_above) != 0) value |= sign_and_above;
  return static_cast<double>(static_cast<int64_t>(value));
}

template <typename T>
double UnpackFloat(const StructFormat& format, const char* data) {
  char bytes[sizeof(T)];
  std::memcpy(bytes, data, sizeof(T));
  format.Arrange(bytes, sizeof(T));
  T number;
  std::memcpy(&number, bytes, sizeof(T));
  return number;
}

// Pushes the items of a string one after another.
class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view data, size_t position)
      : lua_(lua), data_(data), position_(position) {}

  void Item(StructFormat& format) {
    position_ += format.PaddingAt(position_);
    Need(format.size());
    luaL_checkstack(lua_, 2, "too many results");  // the item and, at last, the position
    const char* here = data_.data() + position_;
    position_ += format.size();
    if (format.IsInteger()) return Push(UnpackInteger(format, here));
    switch (format.letter()) {
      case 'x':
        return;
      case 'f':
        return Push(UnpackFloat<float>(format, here));
      case 'd':
        return Push(UnpackFloat<double>(format, here));
      case 'c':
        return format.size() == 0 ? CountedText() : Push({here, format.size()});
      case 's':
        return EndedText();
      default:
        format.Apply();
    }
  }

  size_t position() const { return position_; }
  int results() const { return results_; }

 private:
  void Need(size_t size) const {
    luaL_argcheck(lua_, size <= data_.size() && position_ <= data_.size() - size, 2,
                  "data string too short");
  }

  // The item before is its length, and no result.
  void CountedText() {
    if (results_ == 0 || !lua_isnumber(lua_, -1)) {
      luaL_error(lua_, "format 'c0' needs a previous size");
    }
    const size_t size = ToUnsigned(lua_tonumber(lua_, -1));
    lua_pop(lua_, 1);
    --results_;
    Need(size);
    Push(data_.substr(position_, size));
    position_ += size;
  }

  void EndedText() {
    const size_t end = data_.find('\0', position_);
    if (end == std::string_view::npos) luaL_error(lua_, "unfinished string in data");
    Push(data_.substr(position_, end - position_));
    position_ = end + 1;
  }

  void Push(double number) {
    lua_pushnumber(lua_, number);
    ++results_;
  }
  void Push(std::string_view text) {
    lua_pushlstring(lua_, text.data(), text.size());
    ++results_;
  }

  lua_State* lua_;
  std::string_view data_;
  size_t position_;
  int results_ = 0;
};

int UnpackStruct(lua_State* lua) {
  StructFormat format(lua, luaL_checkstring(lua, 1));
  size_t size = 0;
  const char* data = luaL_checklstring(lua, 2, &size);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first != 0, 3, "offset must be 1 or greater");
  // A negative one is beyond the end of all data.
  Unpacker unpacker(lua, {data, size}, static_cast<size_t>(first) - 1);
  while (format.Next()) unpacker.Item(format);
  lua_pushinteger(lua, static_cast<lua_Integer>(unpacker.position() + 1));
  return unpacker.results() + 1;
}

// Size ------------------------------------------------------------------------------------------

constexpr bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

int Size(lua_State* lua) {
  StructFormat format(lua, luaL_checkstring(lua, 1));
  size_t size = 0;
  while (format.Next()) {
    size += format.PaddingAt(size) + format.size();
    if (format.letter() == 's') luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (format.letter() == 'c' && format.size() == 0) {
      luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    }
    // Letters that mean nothing have no size, and are no error here.
    if (!IsLetterOrDigit(format.letter())) format.Apply();
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(size));
  return 1;
}

constexpr luaL_Reg kStructFunctions[] = {
    {"pack", Guarded<Pack>}, {"unpack", UnpackStruct}, {"size", Size}, {nullptr, nullptr}};

}  // namespace

void OpenStruct(lua_State* lua) {
  lua_newtable(lua);
  luaL_register(lua, nullptr, kStructFunctions);
  lua_setglobal(lua, "struct");
}

}  // namespace holdfast::script
