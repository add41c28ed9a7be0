// A library for LD_PRELOAD that gives a process a slow disk and a small page cache.
//
// The data still comes from the real files. The library only decides when a read may return, and
// counts the reads. $HOLDFAST_SLOW_DISK names a file with the settings and the counters, which
// slow_disk.py maps too. Each process has a cache and a queue of its own, and they begin empty.
//
// The model follows Linux 6.1. Writes take no time, but their pages enter the cache and leave it
// like any other. Opening, syncing and listing files take no time either. The library cannot see
// mmap and io_uring, but `SlowDisk.unseen_reads` finds them.
#define _GNU_SOURCE  // NOLINT(readability-identifier-naming): glibc defines this name.
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum {
  kPageBytes = 4096,
  kWays = 16,                // The cache consists of sets of so many pages, each in LRU order.
  kRequestPages = 64,        // A cloud disk counts each 256 KiB as a request.
  kReadAheadPages = 32,      // This is the default of read_ahead_kb.
  kAdvisedPages = 320,       // One call of readahead reads at most max_sectors_kb.
  kQueuedRequests = 256,     // With so many unfinished requests, even readahead blocks.
  kDescriptors = 1 << 20,    // This is the default of fs.nr_open.
  kLongestSleepNs = 5000000  // A waiting thread notices new settings after this time.
};
static const int64_t kNsPerSecond = 1000000000;

// slow_disk.py has the same layout. A limit of 0 means that there is none.
typedef struct {
  _Atomic int64_t generation;  // A change empties the cache and ends all waits.
  _Atomic int64_t latency_ns, reads_per_second, bytes_per_second, queue_depth;
  _Atomic int64_t cache_bytes, nowait_starts_reads;
  _Atomic int64_t requests, bytes, waited_ns;
} Control;

typedef struct {
  uint64_t file;  // This is 0 in an unused entry.
  int64_t number, arrival_ns, last_use;
  // A read of this page starts a read-ahead of `ahead_pages`, so many pages further on.
  int32_t ahead_distance, ahead_pages;
} Page;

typedef enum { kUnknown, kFile, kNoFile } Kind;

typedef struct {
  _Atomic Kind kind;
  bool is_direct;  // It has O_DIRECT, and so bypasses the cache.
  int advice;
  uint64_t file;
  int64_t size, last_page;
} Descriptor;

// The mutex protects all fields except `control` and the kinds of the descriptors.
typedef struct {
  Control* control;
  pthread_mutex_t mutex;
  int64_t generation, now_ns;
  Page* pages;
  int64_t sets, uses;
  int64_t submitted, done_ns[kQueuedRequests];
  int64_t next_start_ns, transferred_ns, admitted_ns, counted_until_ns;
  Descriptor descriptors[kDescriptors];
} Disk;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): the hooks have no context.
static Disk disk;

static int64_t Min(int64_t a, int64_t b) { return a < b ? a : b; }

static int64_t Max(int64_t a, int64_t b) { return a > b ? a : b; }

static int64_t NowNs(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * kNsPerSecond + now.tv_nsec;
}

static void LockMutex(void) { pthread_mutex_lock(&disk.mutex); }

static void Unlock(void) { pthread_mutex_unlock(&disk.mutex); }

static void Lock(void) {
  LockMutex();
  disk.admitted_ns = disk.now_ns = NowNs();
  const int64_t generation = disk.control->generation;
  if (generation == disk.generation) return;
  disk.generation = generation;
  for (int64_t i = 0; disk.uses != 0 && i < disk.sets * kWays; ++i) disk.pages[i] = (Page){0};
  disk.uses = disk.submitted = 0;
  disk.next_start_ns = disk.transferred_ns = disk.counted_until_ns = 0;
}

// Waits of several threads that overlap count once. The time that a thread needs to wake up does
// not count, so a busy machine does not add to a series of reads.
static void UnlockAndWait(int64_t until_ns) {
  const int64_t generation = disk.generation, from_ns = Max(disk.now_ns, disk.counted_until_ns);
  const bool waits = until_ns > disk.now_ns;
  if (until_ns > from_ns) {
    disk.control->waited_ns += until_ns - from_ns;
    disk.counted_until_ns = until_ns;
  }
  Unlock();
  if (!waits) return;
  static _Thread_local bool has_exact_timer;  // The default would add 50 microseconds to each wait.
  if (!has_exact_timer) has_exact_timer = prctl(PR_SET_TIMERSLACK, 1L) == 0;
  for (int64_t now_ns = NowNs(); now_ns < until_ns && disk.control->generation == generation;
       now_ns = NowNs()) {
    const struct timespec pause = {0, Min(until_ns - now_ns, kLongestSleepNs)};
    nanosleep(&pause, NULL);
  }
}

static int64_t EndOfEarlierRequest(int64_t back) {
  return back > disk.submitted ? 0 : disk.done_ns[(disk.submitted - back) % kQueuedRequests];
}

// Returns the time at which the request ends. Requests are served in their order.
static int64_t Submit(int64_t bytes) {
  Control* control = disk.control;
  const int64_t rate = control->reads_per_second, bandwidth = control->bytes_per_second;
  disk.admitted_ns = Max(disk.admitted_ns, EndOfEarlierRequest(kQueuedRequests));
  const int64_t start_ns =
      Max(Max(disk.now_ns, disk.next_start_ns), EndOfEarlierRequest(control->queue_depth));
  disk.next_start_ns = start_ns + (rate != 0 ? kNsPerSecond / rate : 0);
  disk.transferred_ns =
      Max(disk.transferred_ns, start_ns) + (bandwidth != 0 ? bytes * kNsPerSecond / bandwidth : 0);
  control->requests += 1;
  control->bytes += bytes;
  return disk.done_ns[disk.submitted++ % kQueuedRequests] =
             Max(start_ns + control->latency_ns, disk.transferred_ns);
}

static Page* SetOf(uint64_t file, int64_t number) {
  const uint64_t first = file * 0x9e3779b97f4a7c15U >> 32;
  return &disk.pages[(first + (uint64_t)number) % (uint64_t)disk.sets * kWays];
}

static Page* Find(uint64_t file, int64_t number) {
  Page* set = SetOf(file, number);
  for (Page* page = set; page < set + kWays; ++page)
    if (page->file == file && page->number == number) return page;
  return NULL;
}

static void Insert(uint64_t file, int64_t number, int64_t arrival_ns) {
  Page *set = SetOf(file, number), *replaced = set;
  for (Page* page = set; page < set + kWays; ++page) {
    const bool is_same = page->file == file && page->number == number;
    if (is_same || page->last_use < replaced->last_use) replaced = page;
    if (is_same) break;
  }
  *replaced =
      (Page){.file = file, .number = number, .arrival_ns = arrival_ns, .last_use = ++disk.uses};
}

static int64_t PagesOf(int64_t bytes) { return (bytes + kPageBytes - 1) / kPageBytes; }

// Requests the pages of the range that are not in the cache. Adjacent ones share a request.
static void Fetch(const Descriptor* opened, int64_t first, int64_t count) {
  const int64_t end = Min(first + count, PagesOf(opened->size));
  while (first < end) {
    int64_t run = 0;
    while (run < Min(kRequestPages, end - first) && Find(opened->file, first + run) == NULL) ++run;
    const int64_t arrival_ns = run != 0 ? Submit(run * kPageBytes) : 0;
    for (int64_t i = 0; i < run; ++i) Insert(opened->file, first + i, arrival_ns);
    first += Max(run, 1);
  }
}

static int64_t WindowAfter(const Descriptor* opened, int64_t pages) {
  const int64_t most = kReadAheadPages * (opened->advice == POSIX_FADV_SEQUENTIAL ? 2 : 1);
  return Min(most, pages * (pages < most / 16 ? 4 : 2));
}

// Fetches a window of a sequential reader. The next one is fetched when it reaches `trigger`.
static void FetchWindow(const Descriptor* opened, int64_t first, int64_t count, int64_t trigger) {
  Fetch(opened, first, count);
  Page* page = Find(opened->file, trigger);
  if (page == NULL) return;
  page->ahead_distance = (int32_t)(first + count - trigger);
  page->ahead_pages = (int32_t)WindowAfter(opened, count);
}

// Starts what a read of the pages from `number` to before `end` starts at its first page.
static void StartReads(const Descriptor* opened, int64_t number, int64_t end) {
  Page* page = Find(opened->file, number);
  if (page != NULL) {
    const int64_t first = number + page->ahead_distance, count = page->ahead_pages;
    page->ahead_pages = 0;
    if (count != 0) FetchWindow(opened, first, count, first);
    return;
  }
  const int64_t wanted = Min(end - number, kAdvisedPages);
  const bool follows = number == opened->last_page || number == opened->last_page + 1;
  if (opened->advice == POSIX_FADV_RANDOM || !(follows || number == 0)) {
    Fetch(opened, number, wanted);
    return;
  }
  const int64_t count = Max(wanted, WindowAfter(opened, wanted));
  FetchWindow(opened, number, count, number + Min(wanted, count - 1));
}

// Returns the descriptor with the mutex held, or NULL if it is not that of a file on a disk. The
// file's size is looked up again if it seems to be less than `least_size`.
static Descriptor* LockFile(int fd, int64_t least_size) {
  if (disk.control == NULL || fd < 0 || fd >= kDescriptors) return NULL;
  Descriptor* opened = &disk.descriptors[fd];
  if (opened->kind == kNoFile) return NULL;
  if (opened->kind == kFile) {
    Lock();
    if (opened->size >= least_size) return opened;
    Unlock();
  }
  struct stat status;
  if (fstat(fd, &status) != 0) return NULL;
  if (!S_ISREG(status.st_mode)) opened->kind = kNoFile;
  if (!S_ISREG(status.st_mode) || (status.st_blocks == 0 && status.st_size != 0)) return NULL;
  Lock();
  if (opened->kind == kUnknown) {
    opened->is_direct = (fcntl(fd, F_GETFL) & O_DIRECT) != 0;
    opened->advice = POSIX_FADV_NORMAL;
    opened->last_page = -1;
  }
  opened->kind = kFile;
  opened->file = status.st_ino ^ (uint64_t)status.st_dev << 40;
  opened->size = status.st_size;
  return opened;
}

// Returns -1 for a socket or a pipe, and needs no system call for one that is known.
static int64_t PositionOf(int fd) {
  if (fd < 0 || fd >= kDescriptors || disk.descriptors[fd].kind == kNoFile) return -1;
  const int error = errno;
  const int64_t position = lseek(fd, 0, SEEK_CUR);
  if (position < 0 && errno == ESPIPE) disk.descriptors[fd].kind = kNoFile;
  errno = error;
  return position;
}

// Returns the time at which a read that bypasses the cache ends.
static int64_t SubmitDirect(int64_t pages) {
  int64_t arrival_ns = 0;
  for (; pages > 0; pages -= kRequestPages)
    arrival_ns = Submit(Min(pages, kRequestPages) * kPageBytes);
  return arrival_ns;
}

// Returns how many of the bytes can be read now. With `waits`, that is all of them.
static int64_t Await(int fd, int64_t offset, int64_t bytes, bool waits) {
  Descriptor* opened = offset >= 0 && bytes > 0 ? LockFile(fd, offset + bytes) : NULL;
  if (opened == NULL) return bytes;
  const bool starts = waits || disk.control->nowait_starts_reads != 0;
  const int64_t end = offset < opened->size ? PagesOf(Min(offset + bytes, opened->size)) : 0;
  if (opened->is_direct) {
    UnlockAndWait(SubmitDirect(end - offset / kPageBytes));
    return bytes;
  }
  int64_t arrival_ns = 0;
  for (int64_t number = offset / kPageBytes; number < end; ++number) {
    if (starts) StartReads(opened, number, end);
    Page* page = Find(opened->file, number);
    if (!waits && (page == NULL || page->arrival_ns > disk.now_ns || page->ahead_pages != 0)) {
      bytes = Max(0, number * kPageBytes - offset);
      break;
    }
    opened->last_page = number;
    if (page == NULL) continue;  // Its own read-ahead has displaced it from a tiny cache.
    page->last_use = ++disk.uses;
    arrival_ns = Max(arrival_ns, page->arrival_ns);
  }
  UnlockAndWait(Max(arrival_ns, disk.admitted_ns));
  return bytes;
}

// Puts the written pages into the cache. An offset of -1 stands for the file's position.
static ssize_t Written(int fd, int64_t offset, ssize_t bytes) {
  if (bytes <= 0 || fd <= STDERR_FILENO) return bytes;
  if (offset < 0) offset = PositionOf(fd) - bytes;
  const Descriptor* opened = offset >= 0 ? LockFile(fd, 0) : NULL;
  if (opened == NULL) return bytes;
  const int64_t end = opened->is_direct ? 0 : PagesOf(offset + bytes);
  for (int64_t number = offset / kPageBytes; number < end; ++number)
    Insert(opened->file, number, 0);
  Unlock();
  return bytes;
}

static void Forget(int fd) {
  if (fd >= 0 && fd < kDescriptors) disk.descriptors[fd].kind = kUnknown;
}

__attribute__((constructor)) static void Attach(void) {
  const char* path = getenv("HOLDFAST_SLOW_DISK");
  const int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
  Control* control = mmap(NULL, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (control == MAP_FAILED) {
    perror("slow_disk.c cannot map the file $HOLDFAST_SLOW_DISK");
    abort();
  }
  close(fd);
  disk.sets = Max(1, control->cache_bytes / kPageBytes / kWays);
  disk.pages = calloc((size_t)disk.sets * kWays, sizeof(Page));
  if (disk.pages == NULL) abort();
  pthread_mutex_init(&disk.mutex, NULL);
  pthread_atfork(LockMutex, Unlock, Unlock);
  disk.control = control;
}

// The functions below replace those of the C library. HF_NEXT gives the replaced function.
// NOLINTBEGIN(readability-identifier-naming): the C library defines these names.
#define HF_NEXT(name)                                 \
  ({                                                  \
    static void* _Atomic next;                        \
    if (next == NULL) next = dlsym(RTLD_NEXT, #name); \
    (__typeof__(&name))next;                          \
  })
#define HF_ALIAS(name, original) __typeof__(name) name __attribute__((alias(#original)))

ssize_t read(int fd, void* buffer, size_t bytes) {
  Await(fd, PositionOf(fd), (int64_t)bytes, true);
  return HF_NEXT(read)(fd, buffer, bytes);
}

// This makes its system call directly, for the reason that faulty_disk.c gives.
ssize_t pread(int fd, void* buffer, size_t bytes, off_t offset) {
  Await(fd, offset, (int64_t)bytes, true);
  return syscall(SYS_pread64, fd, buffer, bytes, offset);
}

ssize_t preadv2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  int64_t bytes = 0;
  for (int i = 0; i < count; ++i) bytes += (int64_t)parts[i].iov_len;
  const int64_t position = offset == -1 ? PositionOf(fd) : offset;
  if (position < 0) return HF_NEXT(preadv2)(fd, parts, count, offset, flags);
  const int64_t ready = Await(fd, position, bytes, (flags & RWF_NOWAIT) == 0);
  if (ready == 0 && bytes != 0) {
    errno = EAGAIN;
    return -1;
  }
  // The real page cache must not decide whether the read succeeds.
  const ssize_t done = HF_NEXT(preadv2)(fd, parts, count, offset, flags & ~RWF_NOWAIT);
  if (done > ready && offset == -1) lseek(fd, position + ready, SEEK_SET);
  return Min(done, ready);
}

ssize_t preadv(int fd, const struct iovec* parts, int count, off_t offset) {
  return preadv2(fd, parts, count, offset, 0);
}

ssize_t readv(int fd, const struct iovec* parts, int count) {
  return PositionOf(fd) < 0 ? HF_NEXT(readv)(fd, parts, count) : preadv2(fd, parts, count, -1, 0);
}

// RocksDB reads its logs and copies files with this. The C library does not call our `read`.
#undef fread_unlocked
size_t fread_unlocked(void* buffer, size_t size, size_t count, FILE* file) {
  Await(fileno(file), ftello(file), (int64_t)(size * count), true);
  return HF_NEXT(fread_unlocked)(buffer, size, count, file);
}

ssize_t sendfile(int to, int from, off_t* offset, size_t bytes) {
  const int64_t position = offset != NULL ? *offset : PositionOf(from);
  const ssize_t sent = HF_NEXT(sendfile)(to, from, offset, bytes);
  Await(from, position, sent, true);
  return Written(to, -1, sent);
}

ssize_t copy_file_range(int from, off64_t* from_offset, int to, off64_t* to_offset, size_t bytes,
                        unsigned flags) {
  const int64_t position = from_offset != NULL ? *from_offset : PositionOf(from);
  const ssize_t copied = HF_NEXT(copy_file_range)(from, from_offset, to, to_offset, bytes, flags);
  Await(from, position, copied, true);
  return Written(to, to_offset != NULL ? *to_offset - copied : -1, copied);
}

int posix_fadvise(int fd, off_t offset, off_t bytes, int advice) {
  Descriptor* opened = offset >= 0 ? LockFile(fd, bytes != 0 ? offset + bytes : INT64_MAX) : NULL;
  if (opened == NULL) return HF_NEXT(posix_fadvise)(fd, offset, bytes, advice);
  const int64_t first = offset / kPageBytes;
  const int64_t end = PagesOf(bytes != 0 ? Min(offset + bytes, opened->size) : opened->size);
  if (advice == POSIX_FADV_WILLNEED) {
    Fetch(opened, first, Min(end - first, kAdvisedPages));
  } else if (advice == POSIX_FADV_DONTNEED) {
    for (int64_t number = first; number < end; ++number) {
      Page* page = Find(opened->file, number);
      if (page != NULL) *page = (Page){0};
    }
  } else if (advice != POSIX_FADV_NOREUSE) {
    opened->advice = advice;
  }
  UnlockAndWait(disk.admitted_ns);
  return 0;
}

ssize_t readahead(int fd, off64_t offset, size_t bytes) {
  const int error = posix_fadvise(fd, offset, (off_t)bytes, POSIX_FADV_WILLNEED);
  if (error != 0) errno = error;
  return error != 0 ? -1 : 0;
}

ssize_t write(int fd, const void* buffer, size_t bytes) {
  return Written(fd, -1, HF_NEXT(write)(fd, buffer, bytes));
}

ssize_t writev(int fd, const struct iovec* parts, int count) {
  return Written(fd, -1, HF_NEXT(writev)(fd, parts, count));
}

ssize_t pwrite(int fd, const void* buffer, size_t bytes, off_t offset) {
  return Written(fd, offset, HF_NEXT(pwrite)(fd, buffer, bytes, offset));
}

ssize_t pwritev(int fd, const struct iovec* parts, int count, off_t offset) {
  return Written(fd, offset, HF_NEXT(pwritev)(fd, parts, count, offset));
}

ssize_t pwritev2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  return Written(fd, offset, HF_NEXT(pwritev2)(fd, parts, count, offset, flags));
}

int close(int fd) {
  Forget(fd);
  return HF_NEXT(close)(fd);
}

int fclose(FILE* file) {
  Forget(fileno(file));
  return HF_NEXT(fclose)(file);
}

HF_ALIAS(pread64, pread);
HF_ALIAS(preadv64, preadv);
HF_ALIAS(preadv64v2, preadv2);
HF_ALIAS(sendfile64, sendfile);
HF_ALIAS(posix_fadvise64, posix_fadvise);
HF_ALIAS(pwrite64, pwrite);
HF_ALIAS(pwritev64, pwritev);
HF_ALIAS(pwritev64v2, pwritev2);
// NOLINTEND(readability-identifier-naming)
