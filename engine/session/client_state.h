// What clients say about themselves and how CLIENT LIST shows it.
#pragma once

#include <string>
#include <string_view>

#include "engine/session/session.h"

namespace holdfast::commands {

inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

// Whether CLIENT LIST could show it as a field: printable ASCII without spaces.
constexpr bool IsClientWord(std::string_view text) {
  for (const char c : text) {
    if (c < '!' || c > '~') return false;
  }
  return true;
}

// Called by the session's own thread.
void SetClientName(Session& session, std::string_view name);

// One line of CLIENT LIST, without the newline. Any thread, while the session is registered.
std::string ClientLine(Session& session, int64_t now_ms);
// redis-server has a buffer of this size for the replies of each client, and a list for what is
// more (`obl` and `omem`). What fits in the buffer is under no client-output-buffer-limit.
inline constexpr uint64_t kFirstBufferBytes = 16 << 10;
// What maxmemory-clients counts: what the client takes, with its buffers, its queue of commands,
// and what it watches or hears. Any thread, while the session is registered.
uint64_t MemoryOf(const Session& session);
// The client that hears of changed keys instead of this one (CLIENT TRACKING); 0: none, -1: nobody
// hears of them.
int64_t RedirectOf(const Session& session);
// Whether a long reply may be produced in parts, as the client reads them. Nothing else may come
// between the parts, so this excludes subscribers and monitors.
inline bool MayStreamReply(const Session& session) {
  return session.takes_reply_in_parts && !session.transaction.open && !session.subscribed &&
         session.reply_mode == ReplyMode::kOn &&
         !session.shared.monitor.load(std::memory_order_relaxed);
}
// "127.0.0.1:41234", empty for embedded sessions.
std::string PeerAddress(const Session& session);
std::string LocalAddress(const Session& session);
// Over loopback, a unix socket, or from within the process.
bool IsLocal(const Session& session);

}  // namespace holdfast::commands
