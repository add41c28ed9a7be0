// A Bloom filter of the cold keys of one shard, in all databases. It lets a command create a new
// key without a lookup in the tier, which costs microseconds even if RocksDB's filters answer it.
//
// It is built only when lookups of missing keys have cost more than listing the shard would. Keys
// are never removed, so false positives increase until they cause the next build. The shard's lock
// guards it.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <span>
#include <vector>

#include "holdfast/check.h"
#include "memtable/key.h"

namespace holdfast::keyspace {

class ColdKeyFilter {
 public:
  // A larger shard gets no filter, so those of all 256 shards take 1 MiB at most.
  static constexpr uint64_t kMaxKeys = 4096;

  bool Excludes(memtable::KeyOrder key) const {
    return complete_ && (~words_[WordOf(key)] & BitsOf(key)) != 0;
  }

  // This must be called for every key that becomes cold.
  void Add(memtable::KeyOrder key) {
    if (!words_.empty()) words_[WordOf(key)] |= BitsOf(key);
  }

  // A lookup found nothing. `keys` counts the hot and the cold keys, as both may have rows.
  void NoteMiss(uint64_t keys) {
    if (++misses_ >= kMinMisses + keys && keys <= kMaxKeys) due_.store(true);
  }
  // This needs no lock.
  bool BuildIsDue() const { return due_.load(); }

  // The tier must be listed between these two calls. A key is then either in that list or added by
  // its eviction. Without the second call, the filter excludes nothing.
  void BeginBuild(uint64_t keys) {
    complete_ = false;
    misses_ = 0;
    due_.store(false);
    words_.assign(std::clamp(keys / kKeysPerWord, kMinWords, kMaxWords), 0);
  }
  void FinishBuild(std::span<const memtable::KeyOrder> listed) {
    HF_CHECK(!words_.empty());
    for (const memtable::KeyOrder key : listed) Add(key);
    complete_ = true;
  }

 private:
  static constexpr uint64_t kMinMisses = 32;
  static constexpr uint64_t kKeysPerWord = 4;
  static constexpr uint64_t kMinWords = 8;
  static constexpr uint64_t kMaxWords = 512;

  // The lower 40 bits of an order are a keyed hash of the name.
  static uint64_t BitsOf(memtable::KeyOrder key) {
    uint64_t bits = 0;
    for (const int shift : {16, 22, 28, 34}) bits |= uint64_t{1} << ((key >> shift) % 64);
    return bits;
  }
  uint64_t WordOf(memtable::KeyOrder key) const { return ((key & 0xffff) * words_.size()) >> 16; }

  std::vector<uint64_t> words_;
  bool complete_ = false;
  uint64_t misses_ = 0;
  std::atomic<bool> due_{false};
};

}  // namespace holdfast::keyspace
