// struct as a script uses it. The input is a format, a newline and data: they are refused, or what
// is unpacked survives being packed and unpacked again, and takes the room that the format says.
// Files under test: engine/script/libraries/struct.cc engine/script/libraries/struct_format.cc
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "tests/fuzz/script_check.h"

namespace {

// Integers beyond 2^53 are rounded, which may take them out of their format's range.
constexpr const char* kStructScript = R"lua(
local data, format = ARGV[1], ARGV[2]
pcall(struct.pack, format, #data, data, #data, data)  -- has to end, no more
local values = {struct.unpack(format, data)}
local position = table.remove(values)
local packed = struct.pack(format, unpack(values))
local function is_exact()
  for _, value in ipairs(values) do
    if type(value) == 'number' and math.abs(value) > 2 ^ 53 then return false end
  end
  return true
end
local function check()
  local kept = {struct.unpack(format, packed)}
  if table.remove(kept) ~= #packed + 1 then error('something is left') end
  local again = {struct.unpack(format, struct.pack(format, unpack(kept)))}
  table.remove(again)
  local meaning = text(kept, 17)
  if text(again, 17) ~= meaning then error('changed from ' .. meaning) end
  if is_exact() and text(values, 17) ~= meaning then error('changed to ' .. meaning) end
  local has_size, size = pcall(struct.size, format)
  if has_size and (size ~= #packed or size ~= position - 1) then error('size is ' .. size) end
end
return select(2, pcall(check))
)lua";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const std::string kWhole = std::string(holdfast::script::kTextOfValues) + kStructScript;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const size_t end = std::min(input.find('\n'), input.size());
  const std::string_view values = input.substr(std::min(end + 1, input.size()));
  holdfast::script::CheckScript(kWhole, {values, input.substr(0, end)});
  return 0;
}
