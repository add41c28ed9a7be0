#include "engine/persistence/directory/file_users.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <system_error>

#include "aof/format/crc32c.h"

namespace holdfast {
namespace {

int OpenForClaims(const std::string& directory) {
  return ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

// A claim is a read lock on one byte of the directory, whose offset stands for the name.
struct flock LockForName(const std::string& name, bool is_exclusive) {
  struct flock lock = {};
  lock.l_type = is_exclusive ? F_WRLCK : F_RDLCK;
  lock.l_whence = SEEK_SET;
  lock.l_start = aof::Crc32c(0, name);
  lock.l_len = 1;
  return lock;
}

}  // namespace

NameClaim::NameClaim(const std::string& directory, const std::string& name)
    : directory_(OpenForClaims(directory)) {
  struct flock lock = LockForName(name, /*is_exclusive=*/false);
  if (directory_ >= 0) ::fcntl(directory_, F_OFD_SETLK, &lock);
}

NameClaim::~NameClaim() {
  if (directory_ >= 0) ::close(directory_);
}

bool IsNameClaimed(const std::string& directory, const std::string& name) {
  const int opened = OpenForClaims(directory);
  if (opened < 0) return false;
  struct flock lock = LockForName(name, /*is_exclusive=*/true);
  const bool is_claimed = ::fcntl(opened, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(opened);
  return is_claimed;
}

bool RedisRunsIn(const std::string& directory) {
  namespace fs = std::filesystem;
  std::error_code failed;
  for (fs::directory_iterator process("/proc", failed);
       !failed && process != fs::directory_iterator(); process.increment(failed)) {
    std::error_code unknown;
    // Holdfast itself may run under the name of Redis, so this asks for the program's file.
    if (!fs::equivalent(process->path() / "cwd", directory, unknown) ||
        fs::equivalent(process->path() / "exe", "/proc/self/exe", unknown))
      continue;
    std::string program;
    std::ifstream(process->path() / "comm") >> program;
    if (program == "redis-server" || program == "valkey-server") return true;
  }
  return false;
}

}  // namespace holdfast
