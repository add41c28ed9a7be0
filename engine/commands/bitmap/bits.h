// Reads and writes the bits of a string. Bit 0 is the highest bit of the first byte, and bits past
// the end are zero. These pure functions know nothing of keys, and any thread may call them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast::commands {

constexpr uint64_t kBitsPerByte = 8;

// `count` bits (up to 64) from `offset` on as a number, the first of them the highest.
uint64_t ReadBits(std::string_view bytes, uint64_t offset, int count);
// The reverse, of the lowest `count` bits of `value`. All of them lie within the string.
void WriteBits(char* bytes, uint64_t offset, int count, uint64_t value);

// From the first to the last, both included; it lies within the string.
struct BitRange {
  uint64_t first;
  uint64_t last;
};
uint64_t CountOnes(std::string_view bytes, BitRange range);
// The first one, or the first zero.
std::optional<uint64_t> FindBit(std::string_view bytes, BitRange range, bool one);

enum class BitOperation : uint8_t {
  kAnd,
  kOr,
  kXor,
  kNot,
  kDiff,   // Set in the first source and in none of the others.
  kDiff1,  // Set in one of the others, but not in the first.
  kAndOr,  // Set in the first and in one of the others.
  kOne,    // Set in exactly one source.
};
// Fills `result`, which is as long as the longest source and overlaps none. kNot takes one source.
// kDiff, kDiff1 and kAndOr take at least two.
void CombineBits(BitOperation operation, std::span<const std::string_view> sources,
                 std::span<char> result);

}  // namespace holdfast::commands
