// The file of a Unix socket. It checks a file before it removes it, and removes only a socket on
// which no server listens or, at the end, the socket that this server created. The Listener owns
// it, and uses it under its lock.
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/result.h"

namespace holdfast::server {

class UnixSocketFile {
 public:
  // Removes what a server that is gone has left at `path`. An error: the path is too long, another
  // server answers there, or it is something else.
  static Status MakeRoom(const std::string& path);

  UnixSocketFile() = default;
  // A socket has just been bound to `path`.
  explicit UnixSocketFile(const std::string& path);
  const std::string& path() const { return path_; }
  // Unless somebody else has put another file there.
  void Remove();

 private:
  std::string path_;  // empty: there is none
  uint64_t device_ = 0;
  uint64_t inode_ = 0;
};

}  // namespace holdfast::server
