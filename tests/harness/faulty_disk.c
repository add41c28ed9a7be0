// A library for LD_PRELOAD that makes a node's disk slow, full or broken while the node runs.
//
// $HOLDFAST_DISK_FAULT names a symbolic link. If its target is a number, every sync takes that many
// milliseconds longer. If it is "full", writes fail with ENOSPC. If it is "broken", syncs fail with
// EIO. With "stuck", syncs wait until the link is gone. With "silent", reads do that, and with
// "unreadable" they fail with EIO. Without the link, the disk works as usual.
//
// With "compactions", only the writes of the thread hf-cold-compact fail with ENOSPC. With
// "one-compaction", the first of them fails and removes the link. With "obsolete-tables", all
// writes of that thread fail, and no table can be removed from the live tier.
//
// With "log-removal", the removal of an AOF waits until the link is gone.
//
// With "replica-rdb", the writes of the thread hf-replica-rdb wait until the link is gone. The
// first of them creates a directory that has the link's name with ".reached" appended.
#define _GNU_SOURCE  // NOLINT(readability-identifier-naming): glibc defines this name.
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

typedef struct {
  char name[32];
} Fault;

static Fault CurrentFault(void) {
  Fault fault = {{0}};
  const char* link = getenv("HOLDFAST_DISK_FAULT");
  if (link == NULL || readlink(link, fault.name, sizeof fault.name - 1) < 0) fault.name[0] = '\0';
  return fault;
}

static int HasFault(const char* name) { return strcmp(CurrentFault().name, name) == 0; }

static void WaitWhile(const char* name) {
  while (HasFault(name)) usleep(10000);
}

static int Sync(const char* function, int fd) {
  WaitWhile("stuck");
  const Fault fault = CurrentFault();
  if (strcmp(fault.name, "broken") == 0) {
    errno = EIO;
    return -1;
  }
  const long delay_ms = strtol(fault.name, NULL, 10);
  if (delay_ms > 0) usleep((useconds_t)delay_ms * 1000);
  return ((int (*)(int))dlsym(RTLD_NEXT, function))(fd);
}

int fsync(int fd) { return Sync("fsync", fd); }

int fdatasync(int fd) { return Sync("fdatasync", fd); }

// This and `write` make their system calls directly. TSan ignores RocksDB's calls, so it would see
// these uses of a descriptor but not its closing, and report a race when the number is reused.
ssize_t pread(int fd, void* buffer, size_t bytes, off_t offset) {
  WaitWhile("silent");
  if (HasFault("unreadable")) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, fd, buffer, bytes, offset);
}

// The server calls this to read from the page cache alone, which has nothing during a fault.
ssize_t preadv2(int fd, const struct iovec* vectors, int count, off_t offset, int flags) {
  if (HasFault("silent") || HasFault("unreadable")) {
    errno = EAGAIN;
    return -1;
  }
  return ((ssize_t(*)(int, const struct iovec*, int, off_t, int))dlsym(RTLD_NEXT, "preadv2"))(
      fd, vectors, count, offset, flags);
}

static int IsThread(const char* name) {
  char thread[16] = {0};
  return prctl(PR_GET_NAME, thread) == 0 && strcmp(thread, name) == 0;
}

static int CompactionLacksRoom(void) {
  if (!IsThread("hf-cold-compact")) return 0;
  const char* link = getenv("HOLDFAST_DISK_FAULT");
  if (link != NULL && HasFault("one-compaction")) return unlink(link) == 0;
  return HasFault("compactions") || HasFault("obsolete-tables");
}

int unlink(const char* path) {
  if (strstr(path, ".incr.aof") != NULL) WaitWhile("log-removal");
  if (strstr(path, "/live-tier/") != NULL && strstr(path, ".sst") != NULL &&
      HasFault("obsolete-tables")) {
    errno = EBUSY;
    return -1;
  }
  return unlinkat(AT_FDCWD, path, 0);
}

ssize_t write(int fd, const void* buffer, size_t bytes) {
  if (CompactionLacksRoom()) {
    errno = ENOSPC;
    return -1;
  }
  return syscall(SYS_write, fd, buffer, bytes);
}

static void ReportAndWaitWhile(const char* name) {
  char marker[PATH_MAX];
  if (!HasFault(name)) return;
  if (snprintf(marker, sizeof marker, "%s.reached", getenv("HOLDFAST_DISK_FAULT")) > 0)
    mkdir(marker, 0700);
  WaitWhile(name);
}

ssize_t pwritev(int fd, const struct iovec* vectors, int count, off_t offset) {
  if (IsThread("hf-replica-rdb")) ReportAndWaitWhile("replica-rdb");
  if (strcmp(CurrentFault().name, "full") == 0) {
    errno = ENOSPC;
    return -1;
  }
  return pwritev2(fd, vectors, count, offset, 0);
}
