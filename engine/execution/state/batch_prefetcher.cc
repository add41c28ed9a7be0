#include "engine/execution/state/batch_prefetcher.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "holdfast/check.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/prefetch.h"

namespace holdfast {

using keyspace::KeyHandle;

namespace {

// All buckets are requested before the first one is read, and then all entries.
template <typename KeyAt>
void PrefetchEach(const keyspace::Keyspace& keyspace, size_t count, const KeyAt& key_at) {
  HF_CHECK(count <= kMaxPrefetchedCommands);
  std::array<const memtable::Bucket*, kMaxPrefetchedCommands> buckets{};
  for (size_t i = 0; i < count; ++i) {
    if (key_at(i).shard != nullptr) buckets[i] = keyspace.PrefetchBucket(key_at(i));
  }
  for (size_t i = 0; i < count; ++i) keyspace::Keyspace::PrefetchEntry(buckets[i], key_at(i));
}

bool SearchesCollection(const PreparedCommand& command) {
  using memtable::ValueType;
  if (command.entry == nullptr || !command.entry->one_key || command.args.size() < 3) return false;
  const std::optional<ValueType> type = command.entry->value_type;
  return type == ValueType::kHash || type == ValueType::kSet || type == ValueType::kSortedSet;
}

// Returns how many commands at the front search the same collection. The first one searches one.
// Two names with the same hash would only cause a useless prefetch.
size_t SearchesOfOneKey(std::span<const PreparedCommand> commands) {
  const KeyHandle& key = commands.front().key;
  size_t count = 1;
  while (count < commands.size() && SearchesCollection(commands[count]) &&
         commands[count].key.ref.hash == key.ref.hash &&
         commands[count].key.database == key.database)
    ++count;
  return count;
}

// Returns a field or member that the command probably looks up. Commands that are not fast, such as
// HSCAN and ZRANGE, take none. A long name is not worth hashing twice.
std::optional<std::string_view> SearchedName(const PreparedCommand& command) {
  constexpr size_t kMostNameBytes = 256;
  const bool is_sorted = command.entry->value_type == memtable::ValueType::kSortedSet;
  const std::string_view name = is_sorted ? command.args.back() : command.args[2];
  if (!command.entry->Has(commands::kFast) || name.size() > kMostNameBytes) return std::nullopt;
  return name;
}

}  // namespace

void BatchPrefetcher::Begin(std::span<const PreparedCommand> batch) {
  batch = batch.first(std::min(batch.size(), kMaxPrefetchedCommands));
  {
    const memtable::Reclaimer::Guard guard(reader_);
    PrefetchEach(keyspace_, batch.size(),
                 [batch](size_t i) -> const KeyHandle& { return batch[i].key; });
  }
  next_ = 0;
  count_ = batch.size();
  for (size_t i = 0; i < batch.size(); ++i) {
    const KeyHandle& key = batch[i].key;
    const bool writes = key.shard != nullptr && batch[i].entry->Has(commands::kWrite);
    upcoming_[i] = {.shard = key.shard, .table = writes ? key.shard->table(key.database) : nullptr};
  }
  for (size_t i = 0; i < batch.size();) {
    if (!SearchesCollection(batch[i])) {
      ++i;
      continue;
    }
    const size_t count = SearchesOfOneKey(batch.subspan(i));
    PrefetchCollection(batch.subspan(i, count), i);
    i += count;
  }
  Advance();
}

void BatchPrefetcher::PrefetchKeys(std::span<const KeyHandle> keys) {
  constexpr size_t kMostAhead = 1024;  // More keys would leave the cache before they are used.
  const memtable::Reclaimer::Guard guard(reader_);
  for (keys = keys.first(std::min(keys.size(), kMostAhead)); !keys.empty();) {
    const auto some = keys.first(std::min(keys.size(), kMaxPrefetchedCommands));
    PrefetchEach(keyspace_, some.size(), [some](size_t i) -> const KeyHandle& { return some[i]; });
    keys = keys.subspan(some.size());
  }
}

// A search would wait for one cache line after the other. Only the entry says where they are, and
// it can be read only under the lock. A shard that is in use is skipped.
void BatchPrefetcher::PrefetchCollection(std::span<const PreparedCommand> commands, size_t first) {
  constexpr size_t kMostPackBytes = 512;
  const KeyHandle& key = commands.front().key;
  keyspace::ShardLock& lock = key.shard->lock;
  if (lock.HasWaiters() || !lock.TryLock()) return;
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry != nullptr && entry->type() == commands.front().entry->value_type) {
    if (const memtable::Collection* large = entry->object()) {
      const bool is_sorted = entry->type() == memtable::ValueType::kSortedSet;
      FindPages(is_sorted ? large->second : large->pages, commands, first);
    } else {
      const std::string_view pack = entry->Packed();
      memtable::PrefetchBytes(pack.data(), std::min(pack.size(), kMostPackBytes));
    }
  }
  lock.Unlock();
}

// The tree is ordered by the hashes of its names.
void BatchPrefetcher::FindPages(const memtable::PageTree& tree,
                                std::span<const PreparedCommand> commands, size_t first) {
  // A small tree that is in use stays in the cache, so a second search of it would only cost time.
  constexpr uint64_t kLeastPages = 256;
  constexpr uint64_t kFullPageBytes = sizeof(CountedBlock) + memtable::kMostPageBytes;
  if (tree.pages() < kLeastPages) return;
  std::array<uint64_t, kMaxPrefetchedCommands> hashes;
  std::array<Upcoming*, kMaxPrefetchedCommands> searches;
  size_t count = 0;
  for (size_t i = 0; i < commands.size(); ++i) {
    const std::optional<std::string_view> name = SearchedName(commands[i]);
    if (!name) continue;
    hashes[count] = memtable::ElementCode(*name).Hash(keyspace_.seed());
    searches[count++] = &upcoming_[first + i];
  }
  std::array<const void*, kMaxPrefetchedCommands> pages;
  memtable::LocatePages(tree, std::span(hashes).first(count), std::span(pages).first(count));
  // The average stands in for each page's size, because reading that would be a cache miss.
  const uint64_t page_bytes = std::min(tree.allocated_bytes() / tree.pages(), kFullPageBytes);
  for (size_t i = 0; i < count; ++i) {
    searches[i]->page = pages[i];
    searches[i]->page_bytes = pages[i] != nullptr ? page_bytes : 0;
  }
}

void BatchPrefetcher::PrefetchNext() {
  const Upcoming& next = upcoming_[next_++];
  if (next.shard == nullptr) return;
  __builtin_prefetch(&next.shard->counters);
  __builtin_prefetch(&next.shard->hot_keys);
  if (next.table != nullptr) {
    __builtin_prefetch(&next.shard->memory);
    __builtin_prefetch(&next.shard->interest);
    memtable::PrefetchBytes(next.table, sizeof(memtable::Table));
  }
  memtable::PrefetchBytes(next.page, next.page_bytes);
}

}  // namespace holdfast
