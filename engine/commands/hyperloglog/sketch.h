// A HyperLogLog is a string with the same bytes as in Redis, so it can be copied between the two.
//
//   "HYLL" | form 1 | 0 0 0 | kept count 8 | registers
//
// The count is little-endian, and its highest bit is set if registers have changed since. The
// registers are either dense (registers.h) or sparse, which means runs of equal registers:
//
//   00nnnnnn            n + 1 registers of rank 0
//   01nnnnnn nnnnnnnn   the same, for more than 64
//   1rrrrrnn            n + 1 registers of rank r + 1
//
// A client may have written any bytes. A value that passes IsSketch has a whole header and, if it
// is dense, registers of the right length. Runs are checked when they are read. Any thread may call
// these pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/commands/hyperloglog/registers.h"

namespace holdfast::commands {

enum class SketchForm : uint8_t { kDense = 0, kSparse = 1 };

inline constexpr size_t kSketchHeaderBytes = 16;
inline constexpr size_t kDenseSketchBytes = kSketchHeaderBytes + kDenseRegisterBytes;

bool IsSketch(std::string_view value);
inline SketchForm FormOf(std::string_view value) { return static_cast<SketchForm>(value[4]); }

// Nothing: it no longer holds.
std::optional<uint64_t> KeptCount(std::string_view value);
void KeepCount(char* value, uint64_t count);
void ForgetCount(char* value);

struct RegisterRun {
  size_t bytes;
  uint32_t registers;  // 0: it is cut off
  uint8_t rank;
};
// The run that begins at `at`, of a sparse sketch.
inline RegisterRun RunAt(std::string_view value, size_t at) {
  const auto first = static_cast<uint8_t>(value[at]);
  if ((first & 0x80) != 0)
    return {1, (first & 3u) + 1, static_cast<uint8_t>((first >> 2 & 31) + 1)};
  if ((first & 0x40) == 0) return {1, first + 1u, 0};
  if (at + 1 == value.size()) return {2, 0, 0};
  return {2, ((first & 63u) << 8 | static_cast<uint8_t>(value[at + 1])) + 1, 0};
}

// Calls visit(index of the first register, run). False: the sketch is damaged.
template <typename Visit>
bool ForEachRun(std::string_view value, Visit visit) {
  uint32_t index = 0;
  for (size_t at = kSketchHeaderBytes; at < value.size();) {
    const RegisterRun run = RunAt(value, at);
    if (run.registers == 0 || run.registers > kRegisters - index) return false;
    visit(index, run);
    index += run.registers;
    at += run.bytes;
  }
  return index == kRegisters;
}

// Of either form. Nothing, or false: the sketch is damaged.
std::optional<RankCounts> CountRanks(std::string_view value);
// Each of `ranks` becomes at least what the sketch has.
[[nodiscard]] bool RaiseRanks(std::string_view value, Ranks& ranks);

// Sparse, without an element, and with the count that goes with it.
std::string EmptySketch();
// The header is that of `value` but for the form.
std::string DenseSketch(std::string_view value, const Ranks& ranks);

}  // namespace holdfast::commands
