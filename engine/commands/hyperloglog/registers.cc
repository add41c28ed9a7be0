#include "engine/commands/hyperloglog/registers.h"

#include <bit>
#include <cmath>

#include "holdfast/check.h"
#include "memtable/murmur_hash.h"

namespace holdfast::commands {
namespace {

constexpr int kIndexBits = 14;
constexpr int kRankBits = 64 - kIndexBits;

// Sketches can be merged with those of Redis only if they use its seed.
uint64_t Hash(std::string_view bytes) { return memtable::MurmurHash64(bytes, 0xadc83b19); }

// The paper's functions sigma and tau, summed until nothing changes any more.
double Sigma(double x) {
  if (x == 1) return INFINITY;
  double factor = 1;
  double sum = x;
  double before = 0;
  do {
    x *= x;
    before = sum;
    sum += x * factor;
    factor += factor;
  } while (sum != before);
  return sum;
}

double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double factor = 1;
  double sum = 1 - x;
  double before = 0;
  do {
    x = std::sqrt(x);
    before = sum;
    factor *= 0.5;
    sum -= (1 - x) * (1 - x) * factor;
  } while (sum != before);
  return sum / 3;
}

}  // namespace

Sighting SightingOf(std::string_view element) {
  const uint64_t hash = Hash(element);
  // A one behind the last bit ends the search.
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << kRankBits;
  return {.index = static_cast<uint32_t>(hash % kRegisters),
          .rank = static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

RankCounts CountRanks(const Ranks& ranks) {
  RankCounts counts{};
  for (const uint8_t rank : ranks) ++counts[rank];
  return counts;
}

uint64_t EstimateElements(const RankCounts& counts) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr double kAll = kRegisters;
  double sum = kAll * Tau((kAll - counts[kRankBits + 1]) / kAll);
  for (size_t rank = kRankBits; rank >= 1; --rank) {
    sum += counts[rank];
    sum *= 0.5;
  }
  sum += kAll * Sigma(counts[0] / kAll);
  const double estimate = kAlpha * kAll * kAll / sum;
  // Ranks that no element has give infinity. Redis answers this then, on the same processors.
  constexpr double kTooMany = 0x1p63;
  if (!(estimate < kTooMany)) return uint64_t{1} << 63;
  return static_cast<uint64_t>(std::llround(estimate));
}

void SetDenseRank(char* registers, uint32_t index, uint8_t rank) {
  HF_DCHECK(index < kRegisters && rank < kRankValues);
  const uint32_t shift = 6 * (index % 4);
  const uint32_t mask = static_cast<uint32_t>(kRankValues - 1) << shift;
  const uint32_t group = (DenseGroup(registers, index) & ~mask) | static_cast<uint32_t>(rank)
                                                                      << shift;
  for (size_t i = 0; i < 3; ++i)
    registers[index / 4 * 3 + i] = static_cast<char>(group >> (8 * i) & 0xff);
}

}  // namespace holdfast::commands
