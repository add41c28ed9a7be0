// Brings the memory that a batch of commands needs into the processor's cache, so that their cache
// misses overlap with each other and with the execution of earlier commands.
//
// The buckets, entries and tree nodes of the whole batch are fetched at once. The shard of a
// command and its page of a large collection are fetched while the previous command runs, because
// those of a whole batch would not fit into the first-level cache.
//
// One thread uses it. It waits for no lock, does not affect any result, and cannot fail.
#pragma once

#include <array>
#include <cstddef>
#include <span>

#include "engine/execution/state/prepared_command.h"
#include "engine/keyspace/keyspace.h"
#include "memtable/reclaimer.h"

namespace holdfast {

class BatchPrefetcher {
 public:
  explicit BatchPrefetcher(keyspace::Keyspace& keyspace)
      : keyspace_(keyspace), reader_(keyspace.reclaimer()) {}

  // Prefetches for the first kMaxPrefetchedCommands commands.
  void Begin(std::span<const PreparedCommand> batch);
  // Call this when a command starts. A call too many or too few only costs time.
  void Advance() {
    if (next_ < count_) PrefetchNext();
  }

  // Prefetches the buckets and entries of one command's keys.
  void PrefetchKeys(std::span<const keyspace::KeyHandle> keys);

 private:
  // What is left to fetch for one command. The table and the page may have been freed.
  struct Upcoming {
    const keyspace::Shard* shard = nullptr;
    const void* table = nullptr;  // It is null unless the command writes.
    const void* page = nullptr;
    size_t page_bytes = 0;
  };

  void PrefetchCollection(std::span<const PreparedCommand> commands, size_t first);
  void FindPages(const memtable::PageTree& tree, std::span<const PreparedCommand> commands,
                 size_t first);
  void PrefetchNext();

  keyspace::Keyspace& keyspace_;
  memtable::Reclaimer::Reader reader_;
  size_t next_ = 0;
  size_t count_ = 0;
  std::array<Upcoming, kMaxPrefetchedCommands> upcoming_;
};

}  // namespace holdfast
