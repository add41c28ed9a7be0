// A library for LD_PRELOAD that makes every volume behave like a network share or a FUSE mount.
//
// SYNC_DIRECTORY_ERRNO, CHMOD_ERRNO and FALLOCATE_ERRNO make those calls fail with that number.
// STATVFS_ERRNO does the same, and 0 there makes the call report no size.
#define _GNU_SOURCE  // NOLINT(readability-identifier-naming): glibc defines this name.
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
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
  return Fails("FALLOCATE_ERRNO") ? -1 : (int)syscall(SYS_fallocate, file, mode, offset, bytes);
}

int statvfs(const char* path, struct statvfs* volume) {
  if (Fails("STATVFS_ERRNO")) return -1;
  int (*real)(const char*, struct statvfs*) = NULL;
  *(void**)&real = dlsym(RTLD_NEXT, "statvfs");
  if (real == NULL) abort();
  const int status = real(path, volume);
  if (status == 0 && NumberIn("STATVFS_ERRNO") == 0) *volume = (struct statvfs){.f_frsize = 512};
  return status;
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
