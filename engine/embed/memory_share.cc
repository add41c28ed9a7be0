#include "engine/embed/memory_share.h"

#include <cstdint>

#include "engine/config/memory_rules.h"
#include "engine/support/machine_memory.h"
#include "memtable/free_pages.h"

namespace holdfast {
namespace {

// A forked child goes on counting its parent's stores, whose memory it has inherited.
std::atomic<int32_t>& StoresWithDerivedLimit() {
  static std::atomic<int32_t> stores{0};
  return stores;
}

}  // namespace

MemoryShare::MemoryShare(config::Config& config)
    : config_(config), memory_(config::ReadProcessMemory()) {
  Follow();  // This gives the store a derived limit if it may have one.
  Follow();  // Only then does it count among the stores that share the memory.
}

MemoryShare::~MemoryShare() { Count(false); }

void MemoryShare::Count(bool counts) {
  if (is_counted_.exchange(counts) != counts) StoresWithDerivedLimit().fetch_add(counts ? 1 : -1);
}

void MemoryShare::Follow() {
  const bool has_derived_limit = config::HasDerivedLimit(config_);
  Count(has_derived_limit);
  config::ProcessMemory memory = memory_;
  memory.embedded_stores =
      has_derived_limit ? static_cast<uint32_t>(StoresWithDerivedLimit().load()) : 1;
  if (memory != config_.process_memory()) config_.TrySetProcessMemory(memory);
}

// glibc keeps what a thread has freed in that thread's arena. Keys are allocated by whichever
// thread writes or loads them, so in time each arena would hold as much as the whole store.
// Trimming locks the arenas, so it waits until memory is getting short, and then until the process
// has grown again.
void MemoryShare::ReturnFreedPages() {
  const uint64_t available = memory_.available_bytes;
  if (!is_counted_.load() || available == 0) return;
  const uint64_t resident = ResidentBytes();
  if (resident < least_resident_bytes_.load()) least_resident_bytes_.store(resident);
  if (resident <= available / 2 || resident - least_resident_bytes_.load() <= available / 32)
    return;
  ReleaseFreePages();
  least_resident_bytes_.store(ResidentBytes());
}

}  // namespace holdfast
