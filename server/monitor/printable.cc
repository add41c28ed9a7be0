#include "server/monitor/printable.h"

#include <fmt/core.h>

#include <bit>
#include <cstdint>

namespace holdfast::monitor {
namespace {

bool IsShown(uint32_t code) {
  const auto within = [code](uint32_t first, uint32_t last) {
    return code >= first && code <= last;
  };
  const bool is_control = code < 0x20 || within(0x7f, 0x9f);
  const bool changes_layout = within(0x2028, 0x202e) || within(0x2066, 0x2069);
  return !is_control && !changes_layout && !within(0xd800, 0xdfff) && code <= 0x10ffff;
}

// Returns the length of the printable character that begins `bytes`, or 0 if there is none.
size_t PrintableLength(std::string_view bytes) {
  const auto first = static_cast<uint8_t>(bytes.front());
  const auto length = static_cast<size_t>(std::countl_one(first));
  if (length == 0) return IsShown(first) ? 1 : 0;
  if (length == 1 || length > 4 || length > bytes.size()) return 0;
  uint32_t code = first & (0x7fU >> length);
  for (const char c : bytes.substr(1, length - 1)) {
    if ((static_cast<uint8_t>(c) & 0xc0U) != 0x80) return 0;
    code = code << 6 | (static_cast<uint8_t>(c) & 0x3fU);
  }
  constexpr uint32_t kLowestCodeOfLength[] = {0, 0, 0x80, 0x800, 0x10000};
  return code >= kLowestCodeOfLength[length] && IsShown(code) ? length : 0;
}

}  // namespace

std::string Printable(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const size_t length = PrintableLength(bytes);
    if (length == 0) text += fmt::format("\\x{:02x}", static_cast<uint8_t>(bytes.front()));
    if (bytes.front() == '\\') text += '\\';
    text += bytes.substr(0, length);
    bytes.remove_prefix(length == 0 ? 1 : length);
  }
  return text;
}

}  // namespace holdfast::monitor
