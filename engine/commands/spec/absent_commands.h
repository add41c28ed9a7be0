// Commands of Redis and Valkey that this store does not have. Rules of users and rename-command may
// name them, as files of those servers do: such a rule is kept in its place, and counts once a
// later version brings the command.
#pragma once

#include <algorithm>
#include <string_view>

#include "holdfast/text.h"

namespace holdfast::commands {

inline constexpr std::string_view kAbsentCommands[] = {
    "asking", "cluster", "failover", "lolwut", "migrate", "psync", "readonly", "readwrite",
    "replconf", "restore-asking", "sync",
    // Of Redis 8 and Valkey 9.
    "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert",
    "arlastitems", "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek",
    "arset", "clusterscan", "commandlog", "delex", "delifeq", "digest", "himport", "hotkeys",
    "increx", "msetex", "trimslots", "vadd", "vcard", "vdim", "vemb", "vgetattr", "vinfo",
    "vismember", "vlinks", "vrandmember", "vrange", "vrem", "vsetattr", "vsim", "xackdel",
    "xcfgset", "xdelex", "xidmprecord", "xnack"};

// "cluster", "cluster|nodes"
inline bool IsAbsentCommand(std::string_view name) {
  const std::string_view command = name.substr(0, name.find('|'));
  return std::ranges::any_of(
      kAbsentCommands, [&](std::string_view absent) { return EqualIgnoringCase(command, absent); });
}

}  // namespace holdfast::commands
