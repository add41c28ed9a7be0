// The check that the fuzz targets of the script libraries share. It runs a script that parses an
// input and reports what was wrong. All calls share one Lua machine, so one thread makes them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::script {

// For the start of a script. `text(value, digits)` is equal for equal values, whatever the order in
// which tables have their keys, numbers being equal if so many digits are.
inline constexpr std::string_view kTextOfValues = R"lua(
local function text(value, digits)
  if type(value) == 'string' then return #value .. ':' .. value end
  if value ~= value then return 'nan' end
  if type(value) == 'number' then return string.format('%.' .. digits .. 'g', value + 0) end
  if type(value) ~= 'table' then return tostring(value) end
  local items = {}
  for key, item in pairs(value) do
    items[#items + 1] = text(key, digits) .. '=' .. text(item, digits)
  end
  table.sort(items)
  return '{' .. table.concat(items, ' ') .. '}'
end
)lua";

// The script raises an error for an input that is refused, and returns nil for one that is as it
// should be. It ends by itself, and leaves no memory behind. Anything else ends the process.
void CheckScript(const std::string& script, const std::vector<std::string_view>& args);

}  // namespace holdfast::script
