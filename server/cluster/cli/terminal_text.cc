#include "server/cluster/cli/terminal_text.h"

#include <fmt/core.h>

#include <cstddef>
#include <cstdio>

#include "engine/support/parse_text.h"

namespace holdfast::cluster {

std::optional<NodeId> ReadNodeId(std::string_view text) {
  constexpr size_t kShortDigits = 16;
  constexpr size_t kLongDigits = 40;
  if (text.size() != kShortDigits && text.size() != kLongDigits) return std::nullopt;
  if (text.find_first_not_of("0123456789abcdefABCDEF") != text.npos) return std::nullopt;
  const NodeId id = ParseNumber<NodeId>(text.substr(0, kShortDigits), 16).value_or(0);
  return id == 0 ? std::nullopt : std::optional(id);
}

std::string ForTerminal(std::string_view text) {
  std::string shown;
  for (const char c : text) {
    if (c == '\r') continue;
    const bool is_control = static_cast<unsigned char>(c) < ' ' || c == '\x7f';
    shown += is_control && c != '\n' ? '?' : c;
  }
  return shown;
}

void WaitNotice::Note(std::string_view reason) {
  constexpr std::chrono::seconds kNoticeInterval(30);
  const auto now = std::chrono::steady_clock::now();
  if (now < due_) return;
  due_ = now + kNoticeInterval;
  PrintLines("Waiting: " + std::string(reason));
}

void PrintLines(std::string_view text) {
  if (text.empty()) return;
  fmt::print("{}{}", ForTerminal(text), text.ends_with('\n') ? "" : "\n");
  static_cast<void>(std::fflush(stdout));
}

}  // namespace holdfast::cluster
