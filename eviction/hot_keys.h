// Counts the accesses of the most used keys of one shard. An entry has only two bits for its hits
// under S3-FIFO, which cannot tell a warm key from the hottest one, so OBJECT FREQ asks this table.
//
// The table has a few counters. An access of a key without a counter wears the smallest counter
// down, and takes it over when nothing is left. Keys that are used much more than the others
// therefore keep theirs. A busy shard records only a random sample of its accesses.
//
// A Shard owns the table, and its lock guards it. No call can fail.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "eviction/access_rule.h"

namespace holdfast::eviction {

class HotKeys {
 public:
  static constexpr size_t kCounters = 16;

  void Note(uint64_t hash, int database, const AccessRule& rule) {
    if (--countdown_ == 0) [[unlikely]]
      Record(Fingerprint(hash, database), rule);
  }
  // Returns 0 for a key without a counter. Otherwise the result grows by 8 when the accesses
  // double, up to 255, and loses 1 in each `lfu-decay-time`, as the counter of LFU does.
  uint32_t Frequency(uint64_t hash, int database, const AccessRule& rule) const;

 private:
  struct Counter {
    uint32_t fingerprint = 0;
    float accesses = 0;
  };

  static uint32_t Fingerprint(uint64_t hash, int database) {
    return static_cast<uint32_t>(hash >> 32) + static_cast<uint32_t>(database);
  }
  void Record(uint32_t fingerprint, const AccessRule& rule);
  void Add(uint32_t fingerprint, float accesses);
  uint32_t DecayPeriods(const AccessRule& rule) const;

  uint32_t countdown_ = 1;  // accesses until the next one is recorded
  uint32_t gap_ = 1;        // accesses that the next record stands for
  uint32_t decayed_minutes_ = 0;
  float recent_accesses_ = 0;
  SeededRandom random_{0};
  std::array<Counter, kCounters> counters_{};
};

}  // namespace holdfast::eviction
