#include "aof/early_write.h"

#include <fcntl.h>
#include <unistd.h>

namespace holdfast::aof {

// A flag that waits for the writes would take their error away from the sync.
uint64_t StartWritingFile(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return 0;
  const off_t bytes = ::lseek(fd, 0, SEEK_END);
  ::sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
  ::close(fd);
  return bytes > 0 ? static_cast<uint64_t>(bytes) : 0;
}

}  // namespace holdfast::aof
