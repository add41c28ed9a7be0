#include "tests/fuzz/script_check.h"

#include <cstdio>

#include "holdfast/check.h"
#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

// Of 10,000 instructions each. An input of 64 KiB takes some hundred.
constexpr int kMostTicks = 10000;
// Garbage included.
constexpr size_t kMostBytesLeft = 32 << 20;

}  // namespace

void CheckScript(const std::string& script, const std::vector<std::string_view>& args) {
  static ScriptFixture fixture;
  fixture.host.ticks = 0;
  fixture.host.most_ticks = kMostTicks;
  const std::string reply = fixture.Eval(script, {}, args);
  const bool expected = reply == "$-1\r\n" || reply.starts_with("-ERR ");
  if (!expected) std::fprintf(stderr, "the script says: %s\n", reply.c_str());
  HF_CHECK(expected);
  HF_CHECK(fixture.machine.used_bytes() < kMostBytesLeft);
}

}  // namespace holdfast::script
