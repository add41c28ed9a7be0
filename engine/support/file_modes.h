// The permissions of everything that Holdfast creates. Users outside the owner's group get none,
// whatever the umask is. The umask can still take more away.
//
// These are plain functions, and any thread may call them. They report no errors, because a file
// may belong to somebody else, and some volumes have no permissions.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

inline constexpr uint32_t kFileMode = 0640;
inline constexpr uint32_t kDirectoryMode = 0750;
inline constexpr uint32_t kSecretFileMode = 0600;
inline constexpr uint32_t kRightsOfOthers = 0007;

// Takes all rights to a regular file or a directory away from other users, if they have any. A
// directory with the sticky bit is meant to be shared, as /tmp is, and stays as it is. The path may
// be a symbolic link.
void CloseToOthers(const std::string& path);
void CloseToOthers(int descriptor);

}  // namespace holdfast
