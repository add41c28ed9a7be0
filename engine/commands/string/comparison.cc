#include "engine/commands/string/comparison.h"

#include <fmt/core.h>
#include <xxhash.h>

#include "engine/commands/arguments.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/paged_string.h"

namespace holdfast::commands {
namespace {

constexpr size_t kDigestDigits = 16;

uint64_t HashOfString(const memtable::Entry& string) {
  if (string.object() == nullptr) {
    memtable::Entry::Scratch scratch;
    const std::string_view bytes = string.StringBytes(scratch);
    return XXH3_64bits(bytes.data(), bytes.size());
  }
  XXH3_state_t state{};
  XXH3_64bits_reset(&state);
  memtable::ForEachStretch(string.object()->pages, 0, string.StringLength(),
                           [&state](uint64_t, std::string_view bytes) {
                             XXH3_64bits_update(&state, bytes.data(), bytes.size());
                             return true;
                           });
  return XXH3_64bits_digest(&state);
}

bool StringEquals(const memtable::Entry& string, std::string_view other) {
  if (string.StringLength() != other.size()) return false;
  if (string.object() == nullptr) {
    memtable::Entry::Scratch scratch;
    return string.StringBytes(scratch) == other;
  }
  bool equal = true;
  memtable::ForEachStretch(string.object()->pages, 0, other.size(),
                           [&](uint64_t offset, std::string_view bytes) {
                             equal = other.substr(offset, bytes.size()) == bytes;
                             return equal;
                           });
  return equal;
}

bool ComparesDigests(Comparison::Kind kind) {
  return kind == Comparison::Kind::kDigestEqual || kind == Comparison::Kind::kDigestNotEqual;
}

}  // namespace

std::string StringDigest(const memtable::Entry& string) {
  return fmt::format("{:0{}x}", HashOfString(string), kDigestDigits);
}

std::optional<Comparison::Kind> Comparison::KindNamed(std::string_view word) {
  if (IsToken(word, "ifeq")) return Kind::kEqual;
  if (IsToken(word, "ifne")) return Kind::kNotEqual;
  if (IsToken(word, "ifdeq")) return Kind::kDigestEqual;
  if (IsToken(word, "ifdne")) return Kind::kDigestNotEqual;
  return std::nullopt;
}

bool Comparison::IsValid() const {
  return !ComparesDigests(kind) || operand.size() == kDigestDigits;
}

bool Comparison::HoldsFor(const memtable::Entry& string) const {
  const bool equal = ComparesDigests(kind) ? EqualIgnoringCase(operand, StringDigest(string))
                                           : StringEquals(string, operand);
  return equal == (kind == Kind::kEqual || kind == Kind::kDigestEqual);
}

}  // namespace holdfast::commands
