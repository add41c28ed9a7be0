#include "engine/commands/monitor_line.h"

#include <fmt/format.h>

#include "engine/commands/secrets.h"
#include "engine/session/client_state.h"
#include "engine/support/printable.h"

namespace holdfast::commands {
namespace {

std::string ShownAddress(const Session& session) {
  if (session.in_script) return "lua";
  if (session.connection != nullptr && session.connection->UnixSocket())
    return "unix:" + LocalAddress(session);
  if (session.connection == nullptr && session.peer_address.empty()) return "embedded";
  return PeerAddress(session);
}

}  // namespace

std::string MonitorLine(const Session& session, const CommandSpec& spec,
                        std::span<const std::string_view> args, UnixMs now_ms) {
  std::vector<std::string_view> redacted;
  std::string line = fmt::format("+{}.{:06} [{} {}]", now_ms / 1000, now_ms % 1000 * 1000,
                                 session.database, ShownAddress(session));
  for (const std::string_view arg : Redacted(spec, args, redacted)) {
    line += ' ';
    line += DoubleQuoted(arg);
  }
  line += "\r\n";
  return line;
}

}  // namespace holdfast::commands
