// Reads and writes users as a list of records in YAML or JSON. The field names are SugarDB's, and
// its files grant no more permissions than they did there:
//
//   - Username: alice
//     Enabled: true
//     Passwords:                       # or one text each: plain, or "#" and its SHA-256
//       - {PasswordType: SHA256, PasswordValue: 2bd806c9...}
//     IncludedCategories: [string, read, write, fast, slow]   # a command needs all its categories
//     ExcludedCommands: [flushall]
//     IncludedReadKeys: ["orders:*"]
//     IncludedWriteKeys: ["orders:*"]
//     IncludedPubSubChannels: ["*"]
//
// An omitted list allows everything, and an empty list allows nothing. A record is refused if an
// omitted list would undo its limits on keys or channels. NoKeys and NoPassword must be set
// explicitly. Instead of the lists, a record may have `Rules` in the syntax of ACL SETUSER,
// which is what ACL SAVE writes. Field names are case-insensitive, and unknown or repeated fields
// are refused. Any thread may call these pure functions.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"

namespace holdfast::acl {

// `path` is shown in errors, and its extension selects the parser. A .json file that is valid only
// as YAML is accepted. Lines for the server log, about that and about records that give other
// permissions than they seem to, are added to `warnings`.
std::expected<std::vector<UserEntry>, std::string> ParseUserRecords(
    const commands::CommandTable& table, std::string_view text, std::string_view path,
    LoadMode mode, std::vector<std::string>& warnings);
// The error names a user that has no place in such a file.
std::expected<std::string, std::string> WriteUserRecords(std::span<const Users::UserRef> users,
                                                         bool as_json);

}  // namespace holdfast::acl
