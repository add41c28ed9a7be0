#include "engine/embed/memory_share.h"

#include <cstdint>

#include "engine/config/memory_rules.h"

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

}  // namespace holdfast
