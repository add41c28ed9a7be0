// A Lua machine and a host that answers from a map, for tests of scripts. Replies are shown as
// RESP, the form in which the reference replies were recorded. One thread uses it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/script/machine.h"

namespace holdfast::script {

// Writes replies as a client would read them.
class RespText final : public ReplySink {
 public:
  explicit RespText(int protocol) : protocol_(protocol) {}
  const std::string& text() const { return text_; }

  void SimpleString(std::string_view text) override;
  void Integer(int64_t value) override;
  void BulkString(std::string_view bytes) override;
  void Null() override;
  void NullArray() override;
  void Array(size_t length) override;
  void Map(size_t pairs) override;
  void Set(size_t length) override;
  void Push(size_t length) override;
  void Double(double value) override;
  void Boolean(bool value) override;
  void BigNumber(std::string_view digits) override;
  void Verbatim(std::string_view format, std::string_view text) override;
  int Protocol() const override { return protocol_; }

 protected:
  void WriteError(std::string_view text) override;

 private:
  void Line(std::string_view text);
  void Header(char kind, size_t size);

  const int protocol_;
  std::string text_;
};

// Knows SET, GET, ECHO and replies of every kind.
class MapHost final : public Host {
 public:
  bool Call(std::span<const std::string_view> args, ReplySink& reply) override;
  bool Tick() override;
  void BeginLibrary() override { ticks = 0; }
  void Log(LogLevel level, std::string_view line) override;
  Permission Check(std::span<const std::string_view> args) override;
  void SetPropagation(bool to_log, bool to_replicas) override;

  std::map<std::string, std::string, std::less<>> values;
  std::vector<std::string> lines;
  std::vector<std::string> calls;
  int ticks = 0;
  int most_ticks = 1000000;  // then the script is killed
};

class ScriptFixture {
 public:
  ScriptFixture();
  // The reply as RESP, or "left " and the place.
  std::string Eval(std::string_view body, std::vector<std::string_view> keys = {},
                   std::vector<std::string_view> args = {}, int protocol = 2);
  std::string Eval3(std::string_view body) { return Eval(body, {}, {}, 3); }
  std::string Call(std::string_view function, std::vector<std::string_view> keys = {},
                   std::vector<std::string_view> args = {});
  // The library's name, or the error.
  std::string Load(std::string_view code, bool replace = false);

  MapHost host;
  uint64_t seed = 1;
  Machine machine;
};

}  // namespace holdfast::script
