// A library for LD_PRELOAD that shifts the wall clock of a process, and leaves the machine's alone.
//
// The file that SHIFTED_CLOCK_FILE names has the shift in seconds, as one 64-bit integer. A test
// may change it while the process runs.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): it is set at load time.
static const volatile int64_t* shift_seconds;

__attribute__((constructor)) static void MapShift(void) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread runs yet.
  const char* path = getenv("SHIFTED_CLOCK_FILE");
  const int file = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) abort();
  void* mapped = mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  shift_seconds = mapped;
  close(file);
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the header's are reserved.
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int status = (int)syscall(SYS_clock_gettime, clock, now);
  const int is_wall_clock = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  if (status == 0 && is_wall_clock && shift_seconds != NULL) now->tv_sec += *shift_seconds;
  return status;
}
