// cmsgpack as a script uses it: bytes are refused, or the values in them survive being packed and
// unpacked again, and are the same when they are unpacked one by one.
// Files under test: engine/script/libraries/msgpack.cc engine/script/libraries/msgpack_reader.cc
// engine/script/libraries/msgpack_writer.cc
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/script_check.h"

namespace {

// Tables in more than 16 others are packed as nil, which is an error if they are keys.
constexpr const char* kMsgpackScript = R"lua(
local function depth(value)
  if type(value) ~= 'table' then return 0 end
  local deepest = 0
  for key, item in pairs(value) do deepest = math.max(deepest, depth(key), depth(item)) end
  return deepest + 1
end
local function repacked(value) return cmsgpack.unpack(cmsgpack.pack(value)) end

local values = {cmsgpack.unpack(ARGV[1])}
local kept = repacked(values)
local function check()
  local meaning = text(kept, 17)
  if text(repacked(kept), 17) ~= meaning then error('changed from ' .. meaning) end
  if depth(values) <= 16 and text(values, 17) ~= meaning then error('changed to ' .. meaning) end
  local offset, count, value = 0, 0
  repeat
    offset, value = cmsgpack.unpack_one(ARGV[1], offset)
    count = count + 1
    if text(value, 17) ~= text(values[count], 17) then error('alone it is another') end
  until offset == -1
  if pcall(cmsgpack.unpack_limit, ARGV[1], 1, #ARGV[1] + 1) then error('more than all') end
end
return select(2, pcall(check))
)lua";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const std::string kWhole = std::string(holdfast::script::kTextOfValues) + kMsgpackScript;
  holdfast::script::CheckScript(kWhole, {{reinterpret_cast<const char*>(data), size}});
  return 0;
}
