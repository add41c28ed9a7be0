#include "server/process/data_owner.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "engine/config/config.h"
#include "engine/persistence/directory/data_directory.h"

namespace holdfast::server {
namespace {

// These calls report no errors. They return the previous ID, and ignore an invalid one.
bool SetFileSystemIds(const DataOwner& owner) {
  ::setfsgid(owner.group);
  ::setfsuid(owner.user);
  return static_cast<uid_t>(::setfsuid(static_cast<uid_t>(-1))) == owner.user;
}

}  // namespace

std::optional<DataOwner> OwnerOfData(const std::string& path) {
  const std::filesystem::path data = config::AbsolutePath(path);
  struct stat info{};
  if (::lstat((data / DataDirectory::kLockName).c_str(), &info) != 0 &&
      ::stat(data.c_str(), &info) != 0 && ::stat(data.parent_path().c_str(), &info) != 0)
    return std::nullopt;
  return DataOwner{.user = info.st_uid, .group = info.st_gid};
}

std::optional<DataOwner> OwnerOtherThanRoot(const std::string& path) {
  if (::geteuid() != 0) return std::nullopt;
  const std::optional<DataOwner> owner = OwnerOfData(path);
  return owner && owner->user != 0 ? owner : std::nullopt;
}

// Changing the owner afterwards would miss the files of a command that is interrupted. The kernel
// takes root's file permissions away when the ID changes. The permission to write must not return,
// because a link in the directory would then give its owner a file in any place.
Status KeepOwnerOfData(const std::string& path) {
  const std::optional<DataOwner> owner = OwnerOtherThanRoot(path);
  if (!owner) return {};
  const std::string name = UserName(owner->user);
  if (::initgroups(name.c_str(), owner->group) != 0 || !SetFileSystemIds(*owner)) {
    return MakeError(ErrorCode::kDenied,
                     fmt::format("the data in {0} belongs to the user {1}, and this process may "
                                 "not create files for that user: run the command as {1}",
                                 path, name));
  }
  struct stat info{};
  if (::lstat(config::AbsolutePath(path).c_str(), &info) != 0 && errno == EACCES) ReadAsRoot();
  return {};
}

bool IsReadDenied(const std::string& file) {
  const int fd = ::open(file.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return errno == EACCES;
  ::close(fd);
  return false;
}

// If this fails, the file that needs the permission gives the error.
void ReadAsRoot() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) return;
  sets[0].effective |= sets[0].permitted & (1U << CAP_DAC_READ_SEARCH);
  static_cast<void>(::syscall(SYS_capset, &header, sets.data()));
}

std::optional<std::string> WarningOfRootFiles(const std::string& directory) {
  struct stat info{};
  if (::stat(directory.c_str(), &info) != 0 || info.st_uid == 0) return std::nullopt;
  const std::string owner = UserName(info.st_uid);
  std::error_code error;
  std::filesystem::recursive_directory_iterator entry(
      directory, std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && entry != end(entry); entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    if (::lstat(path.c_str(), &info) != 0 || info.st_uid != 0 || path.filename() == "lost+found")
      continue;
    return fmt::format(
        "{0} belongs to root. Before a server starts as the user {1}, run 'chown -R {1} {2}'.",
        path.string(), owner, directory);
  }
  return std::nullopt;
}

std::string UserName(uint32_t user) {
  const passwd* entry = ::getpwuid(user);
  return entry != nullptr ? entry->pw_name : std::to_string(user);
}

}  // namespace holdfast::server
