// The registers of a HyperLogLog, and the estimate of how many elements it has seen.
//
// An element's hash selects one of 16384 registers. Its rank is the position, counted from 1, of
// the first set bit in the rest of the hash. A register keeps the highest rank that it has seen.
// Any thread may call these pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::commands {

inline constexpr uint32_t kRegisters = 1 << 14;
inline constexpr size_t kRankValues = 64;  // a register has 6 bits; no element's rank is above 51

// What an element does: its register has at least this rank from now on.
struct Sighting {
  uint32_t index;
  uint8_t rank;
};
Sighting SightingOf(std::string_view element);

using Ranks = std::array<uint8_t, kRegisters>;
// How many registers have each rank.
using RankCounts = std::array<uint32_t, kRankValues>;

RankCounts CountRanks(const Ranks& ranks);
// Estimated by the second method of Otmar Ertl, "New cardinality estimation algorithms for
// HyperLogLog sketches" (arXiv:1702.01284).
uint64_t EstimateElements(const RankCounts& counts);

// ---- the dense form: 4 registers in 3 bytes, from the lowest bits on
inline constexpr size_t kDenseRegisterBytes = size_t{kRegisters} / 4 * 3;

inline uint32_t DenseGroup(const char* registers, uint32_t index) {
  const auto byte = [&](size_t i) {
    return static_cast<uint32_t>(static_cast<uint8_t>(registers[index / 4 * 3 + i]));
  };
  return byte(0) | byte(1) << 8 | byte(2) << 16;
}
inline uint8_t RankInGroup(uint32_t group, uint32_t index) {
  return static_cast<uint8_t>(group >> (6 * (index % 4)) & (kRankValues - 1));
}
inline uint8_t DenseRank(const char* registers, uint32_t index) {
  return RankInGroup(DenseGroup(registers, index), index);
}
void SetDenseRank(char* registers, uint32_t index, uint8_t rank);

}  // namespace holdfast::commands
