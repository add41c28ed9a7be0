// What MONITOR shows of a command. Pure; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/session/session.h"

namespace holdfast::commands {

struct CommandSpec;

// A whole reply line: +1339518083.107412 [0 127.0.0.1:60866] "get" "key". Passwords are hidden.
std::string MonitorLine(const Session& session, const CommandSpec& spec,
                        std::span<const std::string_view> args, UnixMs now_ms);

}  // namespace holdfast::commands
