// Users as a list of records in YAML or JSON, with the field names of SugarDB's files, which load
// as they are and give no more than they gave there:
//
//   - Username: alice
//     Enabled: true
//     Passwords:                       # or one text each: plain, or "#" and its SHA-256
//       - {PasswordType: SHA256, PasswordValue: 2bd806c9...}
//     IncludedCategories: [string, read, write, fast, slow]   # a command needs all of its own
//     ExcludedCommands: [flushall]
//     IncludedReadKeys: ["orders:*"]
//     IncludedWriteKeys: ["orders:*"]
//     IncludedPubSubChannels: ["*"]
//
// A list that is left out allows everything, an empty one nothing; NoKeys and NoPassword are said
// by name. Instead of the lists a record may have `Rules`, in the words of ACL SETUSER; ACL SAVE
// writes these. Names of fields are read in any letter case; unknown ones are refused, and a field
// that is given twice. Pure functions; any thread.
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
