// The interface through which compare_embedded_bench.cc measures each embedded store, and the keys
// and values that it uses.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace holdfast::bench {

inline constexpr size_t kBatchSize = 16;

// A key of 16 bytes, and a value of 32 bytes that begins with the key. Keys sort by their numbers.
// The rest of the value is a stamp, because a store may skip a write that changes nothing.
class Record {
 public:
  Record() = default;
  explicit Record(uint64_t number, uint64_t stamp = 0) {
    std::memcpy(bytes_.data(), "compare:", 8);
    for (size_t i = 0; i < 8; ++i) bytes_[15 - i] = static_cast<char>('a' + (number >> 4 * i & 15));
    std::memcpy(&bytes_[16], &stamp, sizeof(stamp));
  }

  std::string_view key() const { return {bytes_.data(), 16}; }
  std::string_view value() const { return {bytes_.data(), bytes_.size()}; }
  // Whether `found` is a value that was stored under this key.
  bool Matches(std::string_view found) const {
    return found.size() == bytes_.size() && found.starts_with(key());
  }

 private:
  std::array<char, 32> bytes_{};
};

// One thread's access to a store. Each call gets either one record or kBatchSize records, and uses
// the store's single or batched interface accordingly. Any failure aborts the program.
class StoreClient {
 public:
  virtual ~StoreClient() = default;
  // Copies or moves the value of each record's key into `values`.
  virtual void Get(std::span<const Record> records, std::span<std::string> values) = 0;
  virtual void Set(std::span<const Record> records) = 0;
};

// The constructor of a store loads the records 0 to keys - 1. A store outlives its clients.
class ComparedStore {
 public:
  virtual ~ComparedStore() = default;
  virtual std::unique_ptr<StoreClient> NewClient() = 0;
  // Says which writes survive a crash.
  virtual std::string_view durability() const = 0;
  // Finishes background work, so that it does not slow down the next measurement.
  virtual void Settle() {}
};

}  // namespace holdfast::bench
