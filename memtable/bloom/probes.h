// Says which bits of a Bloom filter belong to an item (formats.md, "Bloom filters").
//
// These are plain values and functions that any thread may use. Their results decide what is stored
// on disk, so they never change.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "memtable/bloom/header.h"
#include "memtable/murmur_hash.h"

namespace holdfast::memtable::bloom {

struct ItemHash {
  uint64_t start = 0;
  uint64_t step = 0;
};

inline ItemHash HashItem(const Header& header, std::string_view item) {
  if (header.Has(kWideHash)) [[likely]] {
    const uint64_t start = MurmurHash64(item, 0xc6a4a7935bd1e995);
    return {start, MurmurHash64(item, start)};
  }
  const uint32_t start = MurmurHash32(item, 0x9747b28c);
  return {start, MurmurHash32(item, start)};
}

struct Bit {
  uint64_t byte = 0;  // It counts from the beginning of the header.
  uint8_t mask = 0;

  bool IsSetIn(char value) const { return (static_cast<uint8_t>(value) & mask) != 0; }
  void SetIn(char& value) const { value = static_cast<char>(static_cast<uint8_t>(value) | mask); }
};

// The bits of one item in one layer.
class Probes {
 public:
  // The layer begins at the byte `first` of the filter.
  Probes(const Layer& layer, uint64_t first, bool paged, const ItemHash& hash)
      : hash_(hash),
        first_(first),
        bits_(layer.power != 0 ? uint64_t{1} << layer.power : layer.bits()),
        count_(layer.hashes),
        paged_(paged),
        reciprocal_(paged ? 0 : UINT64_MAX / bits_) {
    if (!paged || layer.bytes <= kPageBytes) return;
    first_ += hash.step % (layer.bytes / kPageBytes) * kPageBytes;
    bits_ = kPageBytes * 8;
  }

  uint32_t count() const { return count_; }
  bool InOnePage() const { return bits_ <= kPageBytes * 8; }
  // All bits lie at or behind this byte, with which a page begins.
  uint64_t first() const { return first_; }

  // A page has too few bits for plain double hashing, because many items would share all of theirs.
  Bit At(uint32_t index) const {
    const uint64_t value = hash_.start + index * hash_.step;
    const uint64_t bit = paged_ ? (Scramble(value) >> 32) * bits_ >> 32 : Remainder(value);
    return {.byte = first_ + bit / 8, .mask = static_cast<uint8_t>(1U << (bit % 8))};
  }

 private:
  // These are the multiplications of SplitMix64's output function.
  static uint64_t Scramble(uint64_t value) {
    value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
    return (value ^ (value >> 27)) * 0x94d049bb133111eb;
  }

  // Returns value % bits_ without a division. The estimated quotient is at most one too low.
  uint64_t Remainder(uint64_t value) const {
    const auto quotient = static_cast<uint64_t>(__uint128_t{value} * reciprocal_ >> 64);
    const uint64_t rest = value - quotient * bits_;
    return std::min(rest, rest - bits_);
  }

  ItemHash hash_;
  uint64_t first_;
  uint64_t bits_;
  uint32_t count_;
  bool paged_;
  uint64_t reciprocal_;
};

}  // namespace holdfast::memtable::bloom
