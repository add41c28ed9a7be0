// Typed commands for bitmaps. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// The unit of the positions in a range.
enum class BitUnit {
  kByte,
  kBit,
};
inline std::string_view Keyword(BitUnit value) {
  constexpr std::string_view kKeywords[] = {"BYTE", "BIT"};
  return kKeywords[static_cast<int>(value)];
}

// What BitField does with a number that does not fit.
enum class Overflow {
  kWrap,
  kSaturate,
  kFail,  // Leave the field unchanged and return an empty value.
};
inline std::string_view Keyword(Overflow value) {
  constexpr std::string_view kKeywords[] = {"WRAP", "SAT", "FAIL"};
  return kKeywords[static_cast<int>(value)];
}

// One step of BitField. An encoding is "i" or "u" and a number of bits, such as "u8". An offset
// counts bits.
struct BitFieldStep {
  static BitFieldStep Get(Text encoding, int64_t offset) {
    return {Words("GET", encoding, offset)};
  }
  static BitFieldStep Set(Text encoding, int64_t offset, int64_t value,
                          Overflow overflow = Overflow::kWrap) {
    return {Words("OVERFLOW", overflow, "SET", encoding, offset, value)};
  }
  static BitFieldStep IncrBy(Text encoding, int64_t offset, int64_t increment,
                             Overflow overflow = Overflow::kWrap) {
    return {Words("OVERFLOW", overflow, "INCRBY", encoding, offset, increment)};
  }

  Words clause;

  void AppendTo(Words& words) const { words.Add(clause); }
};

// The operation of BitOp.
enum class BitOperation {
  kAnd,
  kOr,
  kXor,
  kNot,
  kDiff,   // The bits that are set in the first key and in none of the others.
  kDiff1,  // The bits that are set in one of the other keys but not in the first.
  kAndOr,  // The bits that are set in the first key and in one of the others.
  kOne,    // The bits that are set in exactly one key.
};
inline std::string_view Keyword(BitOperation value) {
  constexpr std::string_view kKeywords[] = {"AND",  "OR",    "XOR",   "NOT",
                                            "DIFF", "DIFF1", "ANDOR", "ONE"};
  return kKeywords[static_cast<int>(value)];
}

// BITCOUNT: Counts the set bits in a string, or in a range of it.
inline Command<int64_t> BitCount(Text key) { return {Words("BITCOUNT", key)}; }

// BITCOUNT: Counts the set bits in a string, or in a range of it.
// Counts within a range, which includes both ends.
inline Command<int64_t> BitCount(Text key, int64_t start, int64_t end,
                                 BitUnit unit = BitUnit::kByte) {
  return {Words("BITCOUNT", key, start, end, unit)};
}

// BITFIELD: Reads, sets and increments integers of any width at any bit offset in a string.
// Returns one value for each step.
inline Command<std::vector<std::optional<int64_t>>> BitField(Text key,
                                                             const Items<BitFieldStep>& steps) {
  return {Words("BITFIELD", key, steps)};
}

// BITFIELD_RO: Reads integers of any width at any bit offset in a string.
// Only BitFieldStep::Get is allowed.
inline Command<std::vector<int64_t>> BitFieldRo(Text key, const Items<BitFieldStep>& steps) {
  return {Words("BITFIELD_RO", key, steps)};
}

// BITOP: Combines strings with a bitwise operation and stores the result. An empty result deletes
// the destination.
// Returns the length of the destination in bytes.
inline Command<int64_t> BitOp(BitOperation operation, Text destination, const Texts& keys) {
  return {Words("BITOP", operation, destination, keys)};
}

// BITPOS: Finds the first set or clear bit in a string, or in a range of it.
// Returns -1 if there is no such bit.
inline Command<int64_t> BitPos(Text key, bool bit, int64_t start_byte = 0) {
  return {Words("BITPOS", key, bit, start_byte)};
}

// BITPOS: Finds the first set or clear bit in a string, or in a range of it.
// Searches within a range, which includes both ends.
inline Command<int64_t> BitPos(Text key, bool bit, int64_t start, int64_t end,
                               BitUnit unit = BitUnit::kByte) {
  return {Words("BITPOS", key, bit, start, end, unit)};
}

// GETBIT: Returns one bit of a string. Bits past the end are 0.
inline Command<bool> GetBit(Text key, int64_t offset) { return {Words("GETBIT", key, offset)}; }

// SETBIT: Sets one bit of a string, growing the string if needed, and returns the previous bit.
// Returns the previous bit.
inline Command<bool> SetBit(Text key, int64_t offset, bool value) {
  return {Words("SETBIT", key, offset, value)};
}

}  // namespace holdfast::cmd
