// The zstd dictionaries of a checkpoint, which it holds twice, in two files with the same bytes
// (formats.md, "Dictionaries").
//
// These are plain values and functions for any thread. Parsing trusts no byte, and fails with
// kCorruption and a reason that lacks the file's name.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::snapshot {

// Stored on disk: never rename.
inline constexpr std::array<std::string_view, 2> kDictionaryFiles = {"DICTIONARIES-1",
                                                                     "DICTIONARIES-2"};
inline constexpr uint64_t kMostDictionaryFileBytes = uint64_t{16} << 20;

constexpr bool IsDictionaryFile(std::string_view name) {
  return name == kDictionaryFiles[0] || name == kDictionaryFiles[1];
}

// What a dictionary compresses.
struct DictionaryOwner {
  // Stored on disk: never renumber.
  enum class Kind : uint8_t { kRows = 0, kPieces = 1 };

  Kind kind = Kind::kRows;
  uint32_t number = 0;  // It is the space of the rows, or the group of the pieces.
  friend bool operator==(const DictionaryOwner&, const DictionaryOwner&) = default;
};

struct StoredDictionary {
  uint32_t id = 0;  // It is never 0, which stands for no dictionary.
  DictionaryOwner owner;
  std::string bytes;
  friend bool operator==(const StoredDictionary&, const StoredDictionary&) = default;
};

// The ids ascend.
std::string FormatDictionaries(std::span<const StoredDictionary> dictionaries);
Result<std::vector<StoredDictionary>> ParseDictionaries(std::string_view bytes);

}  // namespace holdfast::snapshot
