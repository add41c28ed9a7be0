// MurmurHash2 (Austin Appleby, public domain). HyperLogLogs and Bloom filters use it, because they
// can be exchanged with Redis only if their hashes are equal.
//
// These are plain functions that any thread may call. Their results decide what is stored on disk,
// so they never change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace holdfast::memtable {

// Reads at most one word, with the first byte as its lowest.
template <typename Word>
Word LoadMurmurWord(std::string_view bytes) {
  Word word = 0;
  if (bytes.size() >= sizeof(word)) {
    std::memcpy(&word, bytes.data(), sizeof(word));
    return word;
  }
  for (size_t i = bytes.size(); i-- > 0;) word = word << 8 | static_cast<uint8_t>(bytes[i]);
  return word;
}

// This is the variant 64A.
inline uint64_t MurmurHash64(std::string_view bytes, uint64_t seed) {
  constexpr uint64_t kMultiplier = 0xc6a4a7935bd1e995;
  constexpr int kShift = 47;
  uint64_t hash = seed ^ (bytes.size() * kMultiplier);
  for (; bytes.size() >= sizeof(hash); bytes.remove_prefix(sizeof(hash))) {
    const uint64_t word = LoadMurmurWord<uint64_t>(bytes) * kMultiplier;
    hash = (hash ^ ((word ^ (word >> kShift)) * kMultiplier)) * kMultiplier;
  }
  if (!bytes.empty()) hash = (hash ^ LoadMurmurWord<uint64_t>(bytes)) * kMultiplier;
  hash = (hash ^ (hash >> kShift)) * kMultiplier;
  return hash ^ (hash >> kShift);
}

inline uint32_t MurmurHash32(std::string_view bytes, uint32_t seed) {
  constexpr uint32_t kMultiplier = 0x5bd1e995;
  uint32_t hash = seed ^ static_cast<uint32_t>(bytes.size());
  for (; bytes.size() >= sizeof(hash); bytes.remove_prefix(sizeof(hash))) {
    const uint32_t word = LoadMurmurWord<uint32_t>(bytes) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  if (!bytes.empty()) hash = (hash ^ LoadMurmurWord<uint32_t>(bytes)) * kMultiplier;
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return hash ^ (hash >> 15);
}

}  // namespace holdfast::memtable
