// Collects the expiry hints of many tier writes, so that they reach RocksDB in one table. Nothing
// needs a hint before it is due or a checkpoint is linked.
//
// The tier's database owns it. Any thread may call it, but Add and Flush are called under the
// ingestion lock. After an error it still has all hints. It is private to snapshot/.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "snapshot/format/key_batch.h"

namespace holdfast::snapshot {

struct TierDatabase;

class HintBuffer {
 public:
  HintBuffer() { SetMemoryLimit(0); }

  // The store's memory limit in bytes, or 0. The buffer may take a small part of it.
  void SetMemoryLimit(uint64_t bytes);
  // The keys of the changes are the hints.
  void Add(const KeyBatch& hints);
  Status Flush(TierDatabase& database);

  bool full() const { return bytes_.load() >= most_bytes_.load(); }
  bool HasDueHints(UnixMs now_ms) const {
    return first_ms_.load() <= static_cast<uint64_t>(now_ms);
  }
  uint64_t MemoryBytes() const { return bytes_.load(); }

 private:
  std::string hints_;  // Each hint follows its length.
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> most_bytes_{0};
  std::atomic<uint64_t> first_ms_{UINT64_MAX};
};

}  // namespace holdfast::snapshot
