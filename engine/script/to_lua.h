// Converts a command's reply to one Lua value on the stack, as Redis does. In RESP2 an aggregate is
// an array and null is false. In RESP3 null is nil, and maps, sets, doubles and similar types are
// tables with a field of that name. It lives for one redis.call, on that call's thread.
#pragma once

#include <vector>

#include "holdfast/reply.h"

struct lua_State;

namespace holdfast::script {

class LuaReply final : public ReplySink {
 public:
  LuaReply(lua_State* lua, int protocol) : lua_(lua), protocol_(protocol) {}

  bool whole() const { return whole_; }
  // The reply is an error, not only one of its elements.
  bool is_error() const { return is_error_; }

  void SimpleString(std::string_view text) override;
  void Integer(int64_t value) override;
  void BulkString(std::string_view bytes) override;
  void Null() override;
  void NullArray() override { Null(); }
  void Array(size_t length) override;
  void Map(size_t pairs) override;
  void Set(size_t length) override;
  void Push(size_t length) override { Array(length); }
  void Double(double value) override;
  void Boolean(bool value) override;
  void BigNumber(std::string_view digits) override;
  void Verbatim(std::string_view format, std::string_view text) override;
  void Decimal(double value, std::string_view text) override;
  int Protocol() const override { return protocol_; }

 protected:
  void WriteError(std::string_view text) override;

 private:
  enum class Kind : uint8_t { kArray, kMap, kSet };
  // An aggregate whose elements are coming. Its table is on the stack, the open key of a map behind
  // it.
  struct Open {
    Kind kind;
    size_t left;  // elements; of a map keys and values
    int next = 1;
  };

  void Begin(Kind kind, size_t elements);
  void Put();        // what is on the top of the stack, where it belongs
  void PutInside();  // the innermost aggregate
  void Number(double value);

  lua_State* const lua_;
  const int protocol_;
  bool whole_ = false;
  bool is_error_ = false;
  std::vector<Open> open_;
};

// {err = text, ignore_error_stats_update = true}, pushed.
void PushCountedError(lua_State* lua, std::string_view text);

}  // namespace holdfast::script
