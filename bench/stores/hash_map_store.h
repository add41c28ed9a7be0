// A locked hash map as a ComparedStore. It has 64 shards, each a std::unordered_map with a mutex,
// so that two threads seldom wait for each other. A batch is a loop over its records.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "bench/stores/compared_store.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"

namespace holdfast::bench {

class HashMapStore final : public ComparedStore {
 public:
  explicit HashMapStore(uint64_t keys) {
    for (Shard& shard : shards_) {
      const MutexLock lock(shard.mutex);
      shard.map.reserve(2 * keys / shards_.size());
    }
    for (uint64_t i = 0; i < keys; ++i) Set(Record(i));
  }

  std::unique_ptr<StoreClient> NewClient() override { return std::make_unique<Client>(*this); }
  std::string_view durability() const override { return "Nothing is written to disk."; }

 private:
  class Client final : public StoreClient {
   public:
    explicit Client(HashMapStore& store) : store_(store) {}
    void Get(std::span<const Record> records, std::span<std::string> values) override {
      for (size_t i = 0; i < records.size(); ++i) store_.Get(records[i], values[i]);
    }
    void Set(std::span<const Record> records) override {
      for (const Record& record : records) store_.Set(record);
    }

   private:
    HashMapStore& store_;
  };

  // This lets a lookup use a string_view. The operator is not noexcept, because libstdc++ then
  // stores the hash in each node, which saves cache misses.
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view key) const { return std::hash<std::string_view>()(key); }
  };

  struct alignas(64) Shard {
    Mutex mutex;
    std::unordered_map<std::string, std::string, Hash, std::equal_to<>> map HF_GUARDED_BY(mutex);
  };

  Shard& ShardOf(const Record& record) { return shards_[Hash()(record.key()) % shards_.size()]; }

  void Get(const Record& record, std::string& value) {
    Shard& shard = ShardOf(record);
    const MutexLock lock(shard.mutex);
    const auto found = shard.map.find(record.key());
    HF_CHECK(found != shard.map.end());
    value = found->second;
  }

  void Set(const Record& record) {
    Shard& shard = ShardOf(record);
    const MutexLock lock(shard.mutex);
    if (const auto found = shard.map.find(record.key()); found != shard.map.end()) {
      found->second = record.value();
    } else {
      shard.map.emplace(record.key(), record.value());
    }
  }

  std::array<Shard, 64> shards_;
};

}  // namespace holdfast::bench
