#include "engine/commands/bitmap/bits.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <functional>

#include "holdfast/check.h"

namespace holdfast::commands {
namespace {

constexpr int kWordBits = 64;
constexpr size_t kWordBytes = sizeof(uint64_t);
constexpr size_t kWordsAtOnce = 4;  // enough to keep the processor's units busy
constexpr size_t kStepBytes = kWordsAtOnce * kWordBytes;

// Up to 8 bytes; what is missing is zero.
inline uint64_t LoadWord(const char* bytes, size_t size = kWordBytes) {
  uint64_t word = 0;
  std::memcpy(&word, bytes, size);
  return word;
}

constexpr uint64_t LowBits(int count) {
  return count == kWordBits ? ~uint64_t{0} : (uint64_t{1} << count) - 1;
}

// How the bits at `offset` lie in its byte: `count` of the `left` that are wanted, `below` them are
// others.
struct Piece {
  int count;
  int below;
};
constexpr Piece PieceAt(uint64_t offset, int left) {
  const int behind = static_cast<int>(kBitsPerByte - offset % kBitsPerByte);
  const int count = std::min(left, behind);
  return {count, behind - count};
}

// Inlined into functions for different processors.
[[gnu::always_inline]] inline uint64_t OnesOf(std::string_view bytes) {
  uint64_t sums[kWordsAtOnce] = {};
  size_t at = 0;
  for (; bytes.size() - at >= kStepBytes; at += kStepBytes) {
    for (size_t i = 0; i < kWordsAtOnce; ++i) {
      const uint64_t word = LoadWord(bytes.data() + at + i * kWordBytes);
      sums[i] += static_cast<uint64_t>(__builtin_popcountll(word));
    }
  }
  uint64_t ones = sums[0] + sums[1] + sums[2] + sums[3];
  for (; at < bytes.size(); at += kWordBytes) {
    const uint64_t word = LoadWord(bytes.data() + at, std::min(kWordBytes, bytes.size() - at));
    ones += static_cast<uint64_t>(__builtin_popcountll(word));
  }
  return ones;
}

#ifdef __x86_64__
// Programs for every x86-64 may not take it for granted that there is an instruction for it.
[[gnu::target("popcnt")]] uint64_t OnesByInstruction(std::string_view bytes) {
  return OnesOf(bytes);
}
uint64_t Ones(std::string_view bytes) {
  return __builtin_cpu_supports("popcnt") ? OnesByInstruction(bytes) : OnesOf(bytes);
}
#else
uint64_t Ones(std::string_view bytes) { return OnesOf(bytes); }
#endif

// The same among up to 64 bits.
std::optional<uint64_t> FindNear(std::string_view bytes, uint64_t offset, int count, bool one) {
  const uint64_t bits = ReadBits(bytes, offset, count);
  const uint64_t found = one ? bits : ~bits & LowBits(count);
  if (found == 0) return std::nullopt;
  return offset + static_cast<uint64_t>(std::countl_zero(found) - (kWordBits - count));
}

// into[i] = apply(into[i], from[i]), word by word.
template <typename Apply>
void Fold(std::string_view from, char* into, Apply apply) {
  const auto step = [&](size_t at, size_t size) {
    const uint64_t word = apply(LoadWord(into + at, size), LoadWord(from.data() + at, size));
    std::memcpy(into + at, &word, size);
  };
  size_t at = 0;
  for (; from.size() - at >= kStepBytes; at += kStepBytes) {
    for (size_t i = 0; i < kWordsAtOnce; ++i) step(at + i * kWordBytes, kWordBytes);
  }
  for (; at < from.size(); at += kWordBytes) step(at, std::min(kWordBytes, from.size() - at));
}

constexpr size_t kStretchBytes = 8192;

// The bytes of the sources that belong to one stretch of the result.
class SourceStretch {
 public:
  SourceStretch(size_t begin, std::span<char> result) : begin_(begin), result_(result) {}

  void Combine(BitOperation operation, std::span<const std::string_view> sources) const {
    const auto others = sources.subspan(1);
    switch (operation) {
      case BitOperation::kAnd:
        return FoldAll(sources, std::bit_and<>());
      case BitOperation::kOr:
        return FoldAll(sources, std::bit_or<>());
      case BitOperation::kXor:
        return FoldAll(sources, std::bit_xor<>());
      case BitOperation::kNot:
        return FoldOne(sources[0], [](uint64_t, uint64_t source) { return ~source; });
      case BitOperation::kDiff:
        return FoldAll(sources, [](uint64_t result, uint64_t source) { return result & ~source; });
      case BitOperation::kDiff1:
        FoldAll(others, std::bit_or<>());
        return FoldOne(sources[0], [](uint64_t any, uint64_t first) { return any & ~first; });
      case BitOperation::kAndOr:
        FoldAll(others, std::bit_or<>());
        return FoldOne(sources[0], std::bit_and<>());
      case BitOperation::kOne:
        return KeepSingleBits(sources);
    }
  }

 private:
  std::string_view PartOf(std::string_view source) const {
    return source.substr(std::min(begin_, source.size()), result_.size());
  }

  // A source continues with zeros after its end. They clear the result or leave it unchanged.
  template <typename Apply>
  void FoldOne(std::string_view source, Apply apply) const {
    const std::string_view part = PartOf(source);
    Fold(part, result_.data(), apply);
    if (apply(~uint64_t{0}, uint64_t{0}) == 0)
      std::ranges::fill(result_.subspan(part.size()), '\0');
  }

  template <typename Apply>
  void FoldAll(std::span<const std::string_view> sources, Apply apply) const {
    const size_t copied = PartOf(sources[0]).copy(result_.data(), result_.size());
    std::ranges::fill(result_.subspan(copied), '\0');
    for (const std::string_view source : sources.subspan(1)) FoldOne(source, apply);
  }

  void KeepSingleBits(std::span<const std::string_view> sources) const {
    // The result has the bits that were seen once so far, and `repeated` those seen more often.
    std::array<char, kStretchBytes> repeated{};
    std::ranges::fill(result_, '\0');
    for (const std::string_view source : sources) {
      const std::string_view part = PartOf(source);
      for (size_t at = 0; at < part.size(); at += kWordBytes) {
        const size_t size = std::min(kWordBytes, part.size() - at);
        const uint64_t bits = LoadWord(part.data() + at, size);
        const uint64_t before = LoadWord(result_.data() + at, size);
        const uint64_t often = LoadWord(repeated.data() + at, size) | (before & bits);
        const uint64_t once = (before | bits) & ~often;
        std::memcpy(repeated.data() + at, &often, size);
        std::memcpy(result_.data() + at, &once, size);
      }
    }
  }

  size_t begin_;
  std::span<char> result_;
};

}  // namespace

uint64_t ReadBits(std::string_view bytes, uint64_t offset, int count) {
  HF_DCHECK(count >= 0 && count <= kWordBits);
  uint64_t value = 0;
  for (int left = count; left > 0;) {
    const Piece piece = PieceAt(offset, left);
    const uint64_t at = offset / kBitsPerByte;
    const uint64_t byte = at < bytes.size() ? static_cast<uint8_t>(bytes[at]) : 0;
    value = (value << piece.count) | ((byte >> piece.below) & LowBits(piece.count));
    offset += static_cast<uint64_t>(piece.count);
    left -= piece.count;
  }
  return value;
}

void WriteBits(char* bytes, uint64_t offset, int count, uint64_t value) {
  HF_DCHECK(count >= 0 && count <= kWordBits);
  for (int left = count; left > 0;) {
    const Piece piece = PieceAt(offset, left);
    left -= piece.count;
    char& byte = bytes[offset / kBitsPerByte];
    const uint64_t mask = LowBits(piece.count) << piece.below;
    const uint64_t bits = ((value >> left) << piece.below) & mask;
    byte = static_cast<char>((static_cast<uint8_t>(byte) & ~mask) | bits);
    offset += static_cast<uint64_t>(piece.count);
  }
}

uint64_t CountOnes(std::string_view bytes, BitRange range) {
  HF_DCHECK(range.first <= range.last && range.last / kBitsPerByte < bytes.size());
  const uint64_t first = range.first / kBitsPerByte;
  const uint64_t last = range.last / kBitsPerByte;
  const int before = static_cast<int>(range.first % kBitsPerByte);
  const int behind = static_cast<int>(kBitsPerByte - 1 - range.last % kBitsPerByte);
  // Whole bytes, without the ones in them that do not belong to the range.
  return Ones(bytes.substr(first, last - first + 1)) -
         static_cast<uint64_t>(std::popcount(ReadBits(bytes, first * kBitsPerByte, before)) +
                               std::popcount(ReadBits(bytes, range.last + 1, behind)));
}

std::optional<uint64_t> FindBit(std::string_view bytes, BitRange range, bool one) {
  HF_DCHECK(range.first <= range.last && range.last / kBitsPerByte < bytes.size());
  const uint64_t end = range.last + 1;
  uint64_t at = range.first;
  if (at % kBitsPerByte != 0) {
    const uint64_t border = std::min(end, (at / kBitsPerByte + 1) * kBitsPerByte);
    const auto found = FindNear(bytes, at, static_cast<int>(border - at), one);
    if (found || border == end) return found;
    at = border;
  }
  const uint64_t nothing = one ? 0 : ~uint64_t{0};
  const auto others = [&](size_t i) {
    return LoadWord(bytes.data() + at / kBitsPerByte + i * kWordBytes) ^ nothing;
  };
  constexpr size_t kStepBits = kWordsAtOnce * kWordBits;
  while (end - at >= kStepBits && (others(0) | others(1) | others(2) | others(3)) == 0)
    at += kStepBits;
  while (end - at >= kWordBits && others(0) == 0) at += kWordBits;
  const uint64_t left = std::min<uint64_t>(kWordBits, end - at);
  return FindNear(bytes, at, static_cast<int>(left), one);
}

// A stretch at a time, so that the result stays in the processor's cache until all sources are in.
void CombineBits(BitOperation operation, std::span<const std::string_view> sources,
                 std::span<char> result) {
  HF_CHECK(!sources.empty() && (operation != BitOperation::kNot || sources.size() == 1));
  for (size_t begin = 0; begin < result.size(); begin += kStretchBytes) {
    const size_t size = std::min(kStretchBytes, result.size() - begin);
    SourceStretch(begin, result.subspan(begin, size)).Combine(operation, sources);
  }
}

}  // namespace holdfast::commands
