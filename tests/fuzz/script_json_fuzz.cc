// cjson as a script uses it: a text is refused, or what it means survives being written and read
// again. What is JSON by the book means the same when nothing else is allowed.
// Files under test: engine/script/libraries/json_reader.cc engine/script/libraries/json_scanner.cc
// engine/script/libraries/json_writer.cc
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/script_check.h"

namespace {

// Numbers are written with 14 digits.
constexpr const char* kJsonScript = R"lua(
local value = cjson.decode(ARGV[1])
local function check()
  local lenient, strict = cjson.new(), cjson.new()
  lenient.encode_invalid_numbers(true)
  strict.decode_invalid_numbers(false)
  local meaning = text(value, 14)
  local written = lenient.encode(value)
  if text(cjson.decode(written), 14) ~= meaning then error('changed to ' .. written) end
  local is_json, same = pcall(strict.decode, ARGV[1])
  if is_json and text(same, 14) ~= meaning then error('strictly read it is another') end
  if is_json and not written:find('inf') and cjson.encode(value) ~= written then
    error('written in two ways')
  end
end
return select(2, pcall(check))
)lua";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const std::string kWhole = std::string(holdfast::script::kTextOfValues) + kJsonScript;
  holdfast::script::CheckScript(kWhole, {{reinterpret_cast<const char*>(data), size}});
  return 0;
}
