// Loads and saves users, for ACL LOAD, ACL SAVE and the start of a store. They come from the `user`
// lines of the conf file (conf_users.h) or from the aclfile. That has Redis's format of one user
// per line, or records (engine/acl/user_records.h) if its name ends in .yaml, .yml or .json.
//
// Any thread may call these functions, one call at a time. An error is one readable line, and
// leaves all users unchanged. Warnings go to the logger, if there is one.
#pragma once

#include <expected>
#include <string>

#include "engine/acl/conf_users.h"
#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "holdfast/file_system.h"
#include "holdfast/logger.h"

namespace holdfast::acl {

// What the configuration says when the store opens.
Users::Outcome StartUsers(Users& users, const config::Config& config, FileSystem& files,
                          Logger* logger = nullptr);
Users::Outcome LoadUsers(Users& users, const config::Config& config, FileSystem& files,
                         LoadMode mode, Logger* logger = nullptr);
// The same in two steps, because in a cluster the file may come from another node.
struct UserFile {
  std::string name;  // Its ending decides the format.
  std::string text;
};
std::expected<std::string, std::string> ReadUserFile(const config::Config& config,
                                                     FileSystem& files);
Users::Outcome LoadUsers(Users& users, const config::Config& config, const UserFile& file,
                         LoadMode mode, Logger* logger);
// The file is replaced as a whole: a crash or a full disk leaves the old one. The old file also
// stays if the next start would refuse the new one or read other users from it.
Users::Outcome SaveUsers(Users& users, const config::Config& config, FileSystem& files);

}  // namespace holdfast::acl
