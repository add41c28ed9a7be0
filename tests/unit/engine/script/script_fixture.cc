#include "tests/unit/engine/script/script_fixture.h"

#include "engine/support/digest.h"
#include "holdfast/double_text.h"
#include "holdfast/text.h"

namespace holdfast::script {

void RespText::Line(std::string_view text) {
  text_ += text;
  text_ += "\r\n";
}
void RespText::Header(char kind, size_t size) { Line(kind + std::to_string(size)); }

void RespText::SimpleString(std::string_view text) { Line("+" + std::string(text)); }
void RespText::WriteError(std::string_view text) { Line("-" + std::string(text)); }
void RespText::Integer(int64_t value) { Line(":" + std::to_string(value)); }
void RespText::BulkString(std::string_view bytes) {
  Header('$', bytes.size());
  Line(bytes);
}
void RespText::Null() { Line(protocol_ >= 3 ? "_" : "$-1"); }
void RespText::NullArray() { Line(protocol_ >= 3 ? "_" : "*-1"); }
void RespText::Array(size_t length) { Header('*', length); }
void RespText::Map(size_t pairs) {
  if (protocol_ >= 3) return Header('%', pairs);
  Header('*', 2 * pairs);
}
void RespText::Set(size_t length) { Header(protocol_ >= 3 ? '~' : '*', length); }
void RespText::Push(size_t length) { Header(protocol_ >= 3 ? '>' : '*', length); }
void RespText::Double(double value) {
  const DoubleText text(value);
  if (protocol_ < 3) return BulkString(text.view());
  Line("," + std::string(text.view()));
}
void RespText::Boolean(bool value) {
  if (protocol_ < 3) return Integer(value ? 1 : 0);
  Line(value ? "#t" : "#f");
}
void RespText::BigNumber(std::string_view digits) {
  if (protocol_ < 3) return BulkString(digits);
  Line("(" + std::string(digits));
}
void RespText::Verbatim(std::string_view format, std::string_view text) {
  if (protocol_ < 3) return BulkString(text);
  const std::string whole = std::string(format) + ":" + std::string(text);
  Header('=', whole.size());
  Line(whole);
}

namespace {

// Replies of every kind, by name.
void ReplyKind(std::string_view kind, ReplySink& reply) {
  if (kind == "map") {
    reply.Map(2);
    reply.BulkString("a");
    reply.Integer(1);
    reply.BulkString("b");
    reply.Array(2);
    reply.Null();
    reply.Boolean(true);
  } else if (kind == "set") {
    reply.Set(2);
    reply.BulkString("a");
    reply.BulkString("b");
  } else if (kind == "empty") {
    reply.Array(3);
    reply.Array(0);
    reply.Map(0);
    reply.Set(0);
  } else if (kind == "double") {
    reply.Double(1.5);
  } else if (kind == "bignum") {
    reply.BigNumber("12345678901234567890");
  } else if (kind == "verbatim") {
    reply.Verbatim("txt", "some");
  } else if (kind == "errors") {
    reply.Array(2);
    reply.Error("WRONGTYPE inside");
    reply.SimpleString("OK");
  } else {
    reply.NullArray();
  }
}

}  // namespace

bool MapHost::Call(std::span<const std::string_view> args, ReplySink& reply) {
  std::string call;
  for (const std::string_view arg : args) call += (call.empty() ? "" : " ") + std::string(arg);
  calls.push_back(call);
  const std::string_view name = args.front();
  if (name == "leave") return false;
  if (EqualIgnoringCase(name, "set") && args.size() == 3) {
    values[std::string(args[1])] = args[2];
    reply.Ok();
  } else if (EqualIgnoringCase(name, "get") && args.size() == 2) {
    const auto found = values.find(args[1]);
    found == values.end() ? reply.Null() : reply.BulkString(found->second);
  } else if (EqualIgnoringCase(name, "echo") && args.size() == 2) {
    reply.BulkString(args[1]);
  } else if (name == "reply") {
    ReplyKind(args[1], reply);
  } else {
    reply.Error("ERR Unknown Redis command called from script");
  }
  return true;
}

bool MapHost::Tick() { return ++ticks <= most_ticks; }

void MapHost::Log(LogLevel level, std::string_view line) {
  lines.push_back(std::to_string(static_cast<int>(level)) + " " + std::string(line));
}

Host::Permission MapHost::Check(std::span<const std::string_view> args) {
  if (args.front() == "get") return Permission::kGranted;
  return args.front() == "set" ? Permission::kDenied : Permission::kNoSuchCommand;
}

void MapHost::SetPropagation(bool to_log, bool to_replicas) {
  lines.push_back("propagation " + std::to_string(int{to_log}) + std::to_string(int{to_replicas}));
}

namespace {

std::string Shown(const Ending& ending, const RespText& reply) {
  return ending.left ? "left " + ending.place : reply.text();
}

}  // namespace

ScriptFixture::ScriptFixture()
    : machine({.redis_version = "7.2.0", .sha1 = Sha1, .most_bytes = 64 << 20}) {}

std::string ScriptFixture::Eval(std::string_view body, std::vector<std::string_view> keys,
                                std::vector<std::string_view> args, int protocol) {
  const auto script = machine.Compile(body);
  if (!script) return "-" + script.error() + "\r\n";
  RespText reply(protocol);
  return Shown(machine.Run(**script, {keys, args, seed}, host, reply), reply);
}

std::string ScriptFixture::Call(std::string_view function, std::vector<std::string_view> keys,
                                std::vector<std::string_view> args) {
  const Callee* callee = machine.libraries().FindFunction(function);
  if (callee == nullptr) return "no such function";
  RespText reply(2);
  return Shown(machine.Run(*callee, {keys, args, seed}, host, reply), reply);
}

std::string ScriptFixture::Load(std::string_view code, bool replace) {
  const auto loaded = machine.Load(code, replace, host);
  return loaded ? *loaded : loaded.error();
}

}  // namespace holdfast::script
