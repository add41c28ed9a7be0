#include "aof/write/reserve_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "aof/posix_file_system.h"
#include "aof/volume_quirks.h"
#include "aof/write/space_claim.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr uint64_t kReserveBlockBytes = 4096;
constexpr uint64_t kStatBlockBytes = 512;
constexpr int64_t kLongestWaitForRoomNs = 2'000'000'000;

}  // namespace

std::optional<VolumeFacts> VolumeOf(const std::string& path) {
  struct stat file = {};
  struct statvfs volume = {};
  if (::stat(path.c_str(), &file) != 0 || MeasureVolume(path, volume) != 0) return std::nullopt;
  if (volume.f_blocks == 0) return std::nullopt;  // Such a file system has no fixed size.
  constexpr uint64_t kLeastInodes = 8;
  const auto free_bytes = CheckedMul<uint64_t>(volume.f_bavail, volume.f_frsize);
  return VolumeFacts{.device = file.st_dev,
                     .free_bytes = free_bytes.value_or(kUnknownFreeBytes),
                     .lacks_inodes = volume.f_files != 0 && volume.f_favail < kLeastInodes};
}

void ReserveFile::Open(std::string path) {
  HF_CHECK(!path.empty());
  const MutexLock lock(mutex_);
  path_ = std::move(path);
  struct stat facts = {};
  const bool exists = ::lstat(path_.c_str(), &facts) == 0;
  if (exists && !S_ISREG(facts.st_mode)) return;
  open_.store(true);
  bytes_.store(exists ? static_cast<uint64_t>(facts.st_size) : 0);
  // A copy of the file may be sparse, and then it holds no space.
  if (static_cast<uint64_t>(facts.st_blocks) * kStatBlockBytes < bytes() / 2) Shrink(0);
}

void ReserveFile::Close() {
  const MutexLock lock(mutex_);
  open_.store(false);
  bytes_.store(0);
}

bool ReserveFile::Resize(uint64_t bytes, uint64_t most_written_bytes) {
  const MutexLock lock(mutex_);
  if (!is_open()) return false;
  bytes -= bytes % kReserveBlockBytes;
  if (bytes < bytes_.load()) Shrink(bytes);
  return bytes > bytes_.load() && Grow(bytes, most_written_bytes);
}

void ReserveFile::Release(uint64_t bytes) {
  const MutexLock lock(mutex_);
  const uint64_t held = bytes_.load();
  if (held == 0 || bytes == 0) return;
  Shrink((held - std::min(held, bytes)) / kReserveBlockBytes * kReserveBlockBytes);
}

void ReserveFile::NoteRoom(uint64_t bytes) {
  if (lacks_room_since_ns_.load() != 0 && bytes >= lacking_bytes_.load())
    lacks_room_since_ns_.store(0);
}

// The wait is limited because the store may be wrong: a quota does not show in the free space. All
// waiters are refused in the two seconds after that, and then writes may wait again.
bool ReserveFile::ShouldWait(uint64_t bytes, int64_t now_ns) {
  if (bytes >= expected_bytes_.load()) return false;
  const int64_t since_ns = lacks_room_since_ns_.load();
  if (since_ns == 0 || now_ns - since_ns >= 2 * kLongestWaitForRoomNs) {
    lacking_bytes_.store(bytes);
    lacks_room_since_ns_.store(std::max<int64_t>(now_ns, 1));
    return true;
  }
  if (bytes > lacking_bytes_.load()) lacking_bytes_.store(bytes);
  return MayHaveWaiters(now_ns);
}

bool ReserveFile::MayHaveWaiters(int64_t now_ns) const {
  const int64_t since_ns = lacks_room_since_ns_.load();
  return since_ns != 0 && now_ns - since_ns < kLongestWaitForRoomNs;
}

// It needs no file descriptor, so it also works when the process has run out of them.
void ReserveFile::Shrink(uint64_t bytes) {
  HF_CHECK(is_open() && bytes < bytes_.load());
  HF_DCHECK(bytes % kReserveBlockBytes == 0);
  const int result =
      bytes == 0 ? ::unlink(path_.c_str()) : ::truncate(path_.c_str(), static_cast<off_t>(bytes));
  if (result == 0) {
    bytes_.store(bytes);
  } else if (errno == ENOENT) {
    bytes_.store(0);
  } else if (errno == EDQUOT && ::unlink(path_.c_str()) == 0) {
    bytes_.store(0);  // btrfs cannot truncate a file under a quota that is used up.
  }
}

bool ReserveFile::Grow(uint64_t bytes, uint64_t most_written_bytes) {
  HF_CHECK(is_open() && bytes > bytes_.load());
  KeepStandardDescriptors();
  const int descriptor =
      ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR);
  if (descriptor < 0) return errno == EDQUOT;
  // The size is read again, because an operator may have deleted the file.
  const off_t size = ::lseek(descriptor, 0, SEEK_END);
  ClaimOutcome outcome;
  if (size >= 0 && std::cmp_less(size, bytes))
    outcome = ClaimSpace(descriptor, static_cast<uint64_t>(size), bytes, most_written_bytes);
  if (outcome.was_written) is_written_.store(true);
  bytes_.store(static_cast<uint64_t>(std::max<off_t>(::lseek(descriptor, 0, SEEK_END), 0)));
  ::close(descriptor);
  return outcome.met_quota;
}

}  // namespace holdfast::aof
