#include "aof/write/space_claim.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "aof/volume_quirks.h"
#include "holdfast/check.h"
#include "holdfast/random.h"

namespace holdfast::aof {
namespace {

// A larger file would raise SIGXFSZ, which ends a program that does not expect it.
uint64_t LargestFileBytes() {
  struct rlimit limit = {};
  return ::getrlimit(RLIMIT_FSIZE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

// This and the next function return 0 or an errno.
int Preallocate(int descriptor, uint64_t from, uint64_t end) {
  HF_CHECK(from < end);
  const int error = AllocateSpace(descriptor, from, end - from);
  if (error == EOPNOTSUPP && ::ftruncate(descriptor, static_cast<off_t>(from)) != 0) return errno;
  return error;
}

// ZFS stores zeros without using space, and NFS reports a quota only when it flushes the file.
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
  return ::fdatasync(descriptor) == 0 ? 0 : errno;
}

}  // namespace

// btrfs frees an extent only as a whole, so a file that is to shrink needs many small ones.
ClaimOutcome ClaimSpace(int descriptor, uint64_t from, uint64_t end, uint64_t most_written_bytes) {
  constexpr uint64_t kLeastExtentBytes = uint64_t{256} << 10;
  constexpr uint64_t kPartOfFile = 32;
  HF_CHECK(descriptor >= 0 && from < end);
  end = std::min(end, LargestFileBytes());
  int error = 0;
  for (uint64_t size = from; size < end && error == 0;) {
    const uint64_t extents = 1 + size / kPartOfFile / kLeastExtentBytes;
    const uint64_t next = std::min(size + extents * kLeastExtentBytes, end);
    error = Preallocate(descriptor, size, next);
    if (error == EOPNOTSUPP) {
      error = WriteIncompressibleBytes(descriptor, size, std::min(end, size + most_written_bytes));
      return {.met_quota = error == EDQUOT, .was_written = true};
    }
    size = next;
  }
  return {.met_quota = error == EDQUOT};
}

}  // namespace holdfast::aof
