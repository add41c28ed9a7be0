#include "aof/write/space_claim.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <tuple>
#include <vector>

#include "aof/posix_file_system.h"
#include "aof/volume_quirks.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/random.h"

namespace holdfast::aof {
namespace {

// A larger file would raise SIGXFSZ, which ends a program that does not expect it.
uint64_t LargestFileBytes() {
  struct rlimit limit = {};
  return ::getrlimit(RLIMIT_FSIZE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

// This and the next two functions return 0 or an errno.
int Preallocate(int descriptor, uint64_t from, uint64_t end) {
  HF_CHECK(from < end);
  const int error = AllocateSpace(descriptor, from, end - from);
  if (error == EOPNOTSUPP && ::ftruncate(descriptor, static_cast<off_t>(from)) != 0) return errno;
  return error;
}

// ZFS stores zeros without using space.
int WriteIncompressibleBytes(int descriptor, uint64_t from, uint64_t end) {
  constexpr size_t kWords = 8192;
  SeededRandom random(from);
  std::vector<uint64_t> words(kWords);
  while (from < end) {
    for (uint64_t& word : words) word = random.Next();
    const size_t size = std::min<uint64_t>(end - from, kWords * sizeof(uint64_t));
    const ssize_t written = ::pwrite(descriptor, words.data(), size, static_cast<off_t>(from));
    if (written <= 0) return written < 0 ? errno : EIO;
    from += static_cast<uint64_t>(written);
  }
  return 0;
}

// NFS reports a quota only when it flushes the file.
int WriteAndFlush(int descriptor, uint64_t from, uint64_t end) {
  const int error = WriteIncompressibleBytes(descriptor, from, end);
  return error != 0 || ::fdatasync(descriptor) == 0 ? error : errno;
}

// Returns a descriptor, or -1 with errno set.
int OpenFileWithoutName(const std::string& directory) {
  constexpr int kFlags = O_WRONLY | O_CLOEXEC;
  KeepStandardDescriptors();
  int descriptor = ::open(directory.c_str(), kFlags | O_TMPFILE, S_IRUSR | S_IWUSR);
  if (descriptor >= 0 || !IsUnsupportedCall(errno)) return descriptor;
  const std::string path = directory + "/.holdfast-probe";
  descriptor = ::open(path.c_str(), kFlags | O_CREAT | O_NOFOLLOW, S_IRUSR | S_IWUSR);
  if (descriptor >= 0) ::unlink(path.c_str());
  return descriptor;
}

// An overlay does not tell whether it lies on a tmpfs.
bool MayBeInMemory(int descriptor) {
  struct statfs volume = {};
  return ::fstatfs(descriptor, &volume) == 0 &&
         (volume.f_type == TMPFS_MAGIC || volume.f_type == OVERLAYFS_SUPER_MAGIC);
}

// A claim that does not fit may add nothing at all, so the steps get smaller.
ProbeResult ClaimUntilQuota(int descriptor, uint64_t end, uint64_t most_written_bytes) {
  constexpr uint64_t kLeastStepBytes = uint64_t{128} << 10;
  constexpr uint64_t kWrittenStepBytes = uint64_t{4} << 20;
  ProbeResult result;
  for (uint64_t step = end; step >= kLeastStepBytes && result.granted_bytes < end;) {
    const uint64_t next = std::min(result.granted_bytes + step, end);
    HF_CHECK(next > result.granted_bytes);
    const int error =
        (result.was_written ? WriteAndFlush : Preallocate)(descriptor, result.granted_bytes, next);
    if (error == 0) {
      result.granted_bytes = next;
    } else if (error == EDQUOT) {
      result.reached_quota = true;
      step /= 2;
    } else if (error == EOPNOTSUPP && !result.was_written) {
      result.was_written = true;
      step = kWrittenStepBytes;
      end = std::min(end, most_written_bytes);
    } else {
      break;
    }
  }
  return result;
}

}  // namespace

// btrfs frees an extent only as a whole, so a file that is to shrink needs many small ones.
void ClaimSpace(int descriptor, uint64_t from, uint64_t end, uint64_t most_written_bytes) {
  constexpr uint64_t kLeastExtentBytes = uint64_t{256} << 10;
  constexpr uint64_t kPartOfFile = 32;
  HF_CHECK(descriptor >= 0 && from < end);
  end = std::min(end, LargestFileBytes());
  int error = 0;
  for (uint64_t size = from; size < end && error == 0;) {
    const uint64_t extents = 1 + size / kPartOfFile / kLeastExtentBytes;
    const uint64_t next = std::min(size + extents * kLeastExtentBytes, end);
    error = Preallocate(descriptor, size, next);
    if (error == EOPNOTSUPP)
      WriteIncompressibleBytes(descriptor, size, std::min(end, size + most_written_bytes));
    size = next;
  }
  // The store has not seen this quota, and would have no space left to find it.
  if (error == EDQUOT) std::ignore = ::ftruncate(descriptor, static_cast<off_t>(from));
}

ProbeResult ProbeSpace(const std::string& directory, const ProbeLimits& limits) {
  struct statvfs volume = {};
  if (MeasureVolume(directory, volume) != 0) return {};
  const int descriptor = OpenFileWithoutName(directory);
  if (descriptor < 0) return {.reached_quota = errno == EDQUOT};
  const uint64_t free_bytes =
      CheckedMul<uint64_t>(volume.f_bavail, volume.f_frsize).value_or(kUnknownFreeBytes);
  const uint64_t end = std::min({limits.bytes, free_bytes / 2, LargestFileBytes(),
                                 MayBeInMemory(descriptor) ? limits.memory_bytes : UINT64_MAX});
  const ProbeResult result = ClaimUntilQuota(descriptor, end, limits.written_bytes);
  // A child that was forked meanwhile would keep the space, and XFS would free it only later.
  std::ignore = ::ftruncate(descriptor, 0);
  ::close(descriptor);
  return result;
}

}  // namespace holdfast::aof
