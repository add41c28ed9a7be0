// Lists the commands of Redis and Valkey that this store lacks. ACL rules and rename-command may
// name them, as the files of those servers do. Such a rule keeps its position, and takes effect
// once a later version adds the command.
#pragma once

#include <algorithm>
#include <string_view>

#include "holdfast/text.h"

namespace holdfast::commands {

inline constexpr std::string_view kAbsentCommands[] = {
    // Of Redis 8 and Valkey 9.
    "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert",
    "arlastitems", "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek",
    "arset", "clusterscan", "commandlog", "himport", "hotkeys", "trimslots", "vadd", "vcard",
    "vdim", "vemb", "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember", "vrange", "vrem",
    "vsetattr", "vsim",
    // Of Redis 8.12 and Valkey 9.2.
    "bitrangeintarray", "bless", "blmovem", "bzmove", "lmovem", "phdel", "phget", "phgetall",
    "phmget", "phmset", "phpathcount", "phpathdel", "phpathexists", "phpathscan", "phprefixes",
    "phscan", "phset", "saddex", "sdiffcard", "sexpire", "sexpireat", "sexpiretime", "spersist",
    "spexpire", "spexpireat", "spexpiretime", "spttl", "sttl", "sunioncard", "zmove", "zmovemember",
    // Only some nodes of a cluster have this one, and they share their users with the others.
    "sentinel"};

// These are subcommands of Redis 8 and Valkey 9 whose commands this store has.
inline constexpr std::string_view kAbsentSubcommands[] = {
    "acl|delrole",  "acl|digest",     "acl|getrole",          "acl|roles",   "acl|setrole",
    "backup|abort", "backup|cleanup", "backup|help",          "backup|list", "backup|seal",
    "backup|start", "backup|status",  "client|import-source", "config|info"};

// These ACL categories have only commands that this store lacks.
inline constexpr std::string_view kAbsentCategories[] = {
    "array", "cms", "cuckoo", "pathhash", "search", "tdigest", "timeseries", "topk"};

inline bool IsAbsentCategory(std::string_view name) {
  return std::ranges::any_of(
      kAbsentCategories, [&](std::string_view absent) { return EqualIgnoringCase(name, absent); });
}

// The name may be that of a subcommand, such as "commandlog|get".
inline bool IsAbsentCommand(std::string_view name) {
  const std::string_view command = name.substr(0, name.find('|'));
  return std::ranges::any_of(
      kAbsentCommands, [&](std::string_view absent) { return EqualIgnoringCase(command, absent); });
}

// Redis has many subcommands of CLUSTER that this store lacks, and earlier versions of this store
// accepted any name of that form. So a rule may name a subcommand that the table does not have.
inline bool MayBeAbsentFromTable(std::string_view name) {
  constexpr std::string_view kPrefix = "cluster|";
  const auto is_named = [name](std::string_view absent) { return EqualIgnoringCase(name, absent); };
  return IsAbsentCommand(name) || std::ranges::any_of(kAbsentSubcommands, is_named) ||
         EqualIgnoringCase(name.substr(0, kPrefix.size()), kPrefix);
}

}  // namespace holdfast::commands
