// Conditions on the value of a string: IFEQ, IFNE, IFDEQ and IFDNE of SET and DELEX, and the digest
// that the last two compare.
//
// The functions run under the lock of the key, and the whole string must be in memory. They do not
// copy a string that is held in pages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "memtable/entry.h"

namespace holdfast::commands {

inline constexpr std::string_view kInvalidDigest = "ERR must be exactly 16 hexadecimal characters";

// Returns the 64-bit XXH3 hash of the string as 16 hexadecimal digits in lower case.
std::string StringDigest(const memtable::Entry& string);

struct Comparison {
  enum class Kind : uint8_t { kEqual, kNotEqual, kDigestEqual, kDigestNotEqual };

  // Returns nullopt if the word is not one of the four options.
  static std::optional<Kind> KindNamed(std::string_view word);

  // As in Redis, only the length of a digest is checked.
  bool IsValid() const;
  bool HoldsFor(const memtable::Entry& string) const;
  bool HoldsForMissingKey() const {
    return kind == Kind::kNotEqual || kind == Kind::kDigestNotEqual;
  }

  Kind kind;
  std::string_view operand;
};

}  // namespace holdfast::commands
