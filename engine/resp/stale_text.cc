#include "engine/resp/stale_text.h"

#include <fmt/core.h>

#include <string_view>

namespace holdfast::server {

std::string StaleText(const mail::Letter& letter, int protocol, bool subscribed) {
  using Kind = mail::Letter::Kind;
  const bool pushes = protocol > 2;
  if (letter.kind == Kind::kRedirectBroken) {
    if (!pushes) return {};
    return fmt::format(">2\r\n$21\r\ntracking-redir-broken\r\n:{}\r\n", letter.topic);
  }
  const std::string_view all = pushes ? "_\r\n" : "$-1\r\n";
  const std::string_view names = letter.text ? letter.text->view() : all;
  if (pushes) return fmt::format(">2\r\n$10\r\ninvalidate\r\n{}", names);
  if (letter.kind != Kind::kStaleOfOther || !subscribed) return {};
  return fmt::format("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n{}", names);
}

}  // namespace holdfast::server
