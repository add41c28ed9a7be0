#include "server/allocator.h"

#include <fmt/core.h>
#include <sys/prctl.h>
#include <sys/types.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <utility>

#include "engine/config/memory_rules.h"
#include "engine/support/machine_memory.h"
#include "engine/support/resident_size.h"

// jemalloc's settings for the server, read by it before main() (jemalloc(3), "malloc_conf").
//
// Huge pages: the keyspace is touched at random, and without them a pipelined command spends a
// tenth of its time in page walks (measured: -10% CPU at -P 16 and -P 100, fewer bytes per key, 10
// MB more when empty). What speaks against them in Redis, copy-on-write after fork, does not exist
// here.
//
// The background thread gives freed pages back although no thread allocates any more: memory that
// a burst of large replies took is the machine's again within seconds.
//
// All threads share one arena. Entries are allocated by whichever thread writes or loads a key, and
// are evicted in no relation to that. With several arenas, each would keep half-empty pages that
// the others cannot use. Threads take small blocks from their own caches, so they seldom need the
// arena's locks.
//
// By default, a run of freed pages serves no allocation of less than a 64th of its size. Small ones
// would then take new pages while the freed ones are still resident.
//
// The environment variable MALLOC_CONF overrides these settings.
extern "C" const char* const malloc_conf;
extern "C" const char* const malloc_conf =
    "thp:always,background_thread:true,narenas:1,lg_extent_max_active_fit:30";

// Another allocator (that of a sanitizer) has none.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_size,
                                     void* new_value, size_t new_size);

#ifdef HF_JEMALLOC_LACKS_ALIGNED_ALLOC
// conda-forge's jemalloc has renamed this function. Its callers would get blocks from glibc, and
// free them in jemalloc.
extern "C" void* aligned_alloc(size_t alignment, size_t bytes) noexcept {
  void* block = nullptr;
  const int error = posix_memalign(&block, std::max(alignment, sizeof(void*)), bytes);
  if (error != 0) errno = error;
  return block;
}
#endif

namespace holdfast::server {
namespace {

constexpr ssize_t kUnlimitedDecayMs = 10'000;  // jemalloc's default
constexpr ssize_t kLimitedDecayMs = 200;

void SetDecay(ssize_t decay_ms) {
  unsigned arenas = 0;
  size_t size = sizeof(arenas);
  mallctl("arenas.dirty_decay_ms", nullptr, nullptr, &decay_ms, sizeof(decay_ms));
  if (mallctl("arenas.narenas", &arenas, &size, nullptr, 0) != 0) return;
  for (unsigned arena = 0; arena < arenas; ++arena)  // those that there are already
    mallctl(fmt::format("arena.{}.dirty_decay_ms", arena).c_str(), nullptr, nullptr, &decay_ms,
            sizeof(decay_ms));
}

// Busy threads can leave this much in freed pages before they decay, or before the next check.
bool IsMemoryScarce(const config::Config& config, uint64_t used_bytes) {
  constexpr uint64_t kFreedPagesBytes = uint64_t{24} << 20;
  const uint64_t available = config.process_memory().available_bytes;
  const uint64_t safe = available - std::min(kFreedPagesBytes, available / 8);
  return available != 0 && MostResidentBytes(used_bytes) > safe && ResidentBytes() > safe;
}

}  // namespace

void AllocateAfterFork() {
  bool on = true;
  if (mallctl != nullptr) mallctl("background_thread", nullptr, nullptr, &on, sizeof(on));
}

void AllocatorMode::Follow(uint64_t used_bytes) {
  constexpr int64_t kLeastLimitWithHugePages = int64_t{512} << 20;
  const MutexLock lock(mutex_);
  most_used_bytes_ = std::max(most_used_bytes_, used_bytes);
  const int64_t limit = config_.Integer("maxmemory");
  const bool is_far_away = config::HasDerivedLimit(config_) && limit >= kLeastLimitWithHugePages &&
                           std::cmp_less(most_used_bytes_, limit / 2);
  const bool limited = limit != 0 && !is_far_away;
  if (std::exchange(saves_memory_, limited) != limited)
    ::prctl(PR_SET_THP_DISABLE, limited ? 1 : 0, 0, 0, 0);
  ssize_t decay_ms = kUnlimitedDecayMs;
  if (limited) decay_ms = IsMemoryScarce(config_, used_bytes) ? 0 : kLimitedDecayMs;
  if (std::exchange(decay_ms_, decay_ms) != decay_ms && mallctl != nullptr) SetDecay(decay_ms);
}

}  // namespace holdfast::server
