// A library for LD_PRELOAD that makes every volume behave like a network share or a FUSE mount.
//
// SYNC_DIRECTORY_ERRNO, CHMOD_ERRNO and FALLOCATE_ERRNO make those calls fail with that number.
// STATVFS_ERRNO does the same, and 0 there makes the call report no size.
// SPARSE_FALLOCATE=1 makes fallocate change only the size of a file, as on OpenZFS.
// HIDDEN_QUOTA=1 makes the size of a volume look like a quota: statvfs reports a terabyte more, and
// writes fail with EDQUOT instead of ENOSPC.
#define _GNU_SOURCE  // NOLINT(readability-identifier-naming): glibc defines this name.
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// Returns -1 if the variable is not set.
static int NumberIn(const char* variable) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment.
  const char* text = getenv(variable);
  return text != NULL ? (int)strtol(text, NULL, 10) : -1;
}

static int Fails(const char* variable) {
  const int error = NumberIn(variable);
  if (error > 0) errno = error;
  return error > 0;
}

static long UnderQuota(long result) {
  if (result < 0 && errno == ENOSPC && NumberIn("HIDDEN_QUOTA") == 1) errno = EDQUOT;
  return result;
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the header's are reserved.
int fsync(int file) {
  struct stat facts;
  if (fstat(file, &facts) == 0 && S_ISDIR(facts.st_mode) && Fails("SYNC_DIRECTORY_ERRNO"))
    return -1;
  return (int)syscall(SYS_fsync, file);
}

int fchmod(int file, mode_t mode) {
  return Fails("CHMOD_ERRNO") ? -1 : (int)syscall(SYS_fchmod, file, mode);
}

int fallocate(int file, int mode, off_t offset, off_t bytes) {
  if (Fails("FALLOCATE_ERRNO")) return -1;
  struct stat facts;
  if (NumberIn("SPARSE_FALLOCATE") == 1 && fstat(file, &facts) == 0)
    return mode == 0 && facts.st_size < offset + bytes ? ftruncate(file, offset + bytes) : 0;
  return (int)UnderQuota(syscall(SYS_fallocate, file, mode, offset, bytes));
}

ssize_t write(int file, const void* data, size_t bytes) {
  return UnderQuota(syscall(SYS_write, file, data, bytes));
}

ssize_t pwrite(int file, const void* data, size_t bytes, off_t offset) {
  return UnderQuota(syscall(SYS_pwrite64, file, data, bytes, offset));
}

ssize_t pwritev(int file, const struct iovec* parts, int count, off_t offset) {
  return UnderQuota(syscall(SYS_pwritev, file, parts, count, offset, 0));
}

int statvfs(const char* path, struct statvfs* volume) {
  if (Fails("STATVFS_ERRNO")) return -1;
  int (*real)(const char*, struct statvfs*) = NULL;
  *(void**)&real = dlsym(RTLD_NEXT, "statvfs");
  if (real == NULL) abort();
  const int status = real(path, volume);
  if (status == 0 && NumberIn("STATVFS_ERRNO") == 0) *volume = (struct statvfs){.f_frsize = 512};
  if (status == 0 && NumberIn("HIDDEN_QUOTA") == 1) {
    const fsblkcnt_t more = ((fsblkcnt_t)1 << 40) / volume->f_frsize;
    volume->f_blocks += more;
    volume->f_bfree += more;
    volume->f_bavail += more;
  }
  return status;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
