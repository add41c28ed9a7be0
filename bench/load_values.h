// The values that collection_load.cc stores. A value depends only on its kind and its number, and
// different numbers below 10^12 give different values, so they can serve as members of a set.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace holdfast::bench {

// Returns the next number of the SplitMix64 generator.
inline uint64_t NextRandom(uint64_t& state) {
  uint64_t bits = state += 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return bits ^ (bits >> 31);
}

enum class Values : uint8_t {
  // These documents of 256 bytes share their field names and differ in their values, so a block of
  // them compresses about as well as real records do.
  kJson,
  kRandom,  // These 256 bytes do not compress.
  // Two fifths are JSON, and one fifth each are small, random bytes of 32 to 480 bytes, and English
  // words of 40 to 920 bytes. The mean size is 256 bytes.
  kMixed,
  kSmall,  // These JSON documents have 32 bytes.
};

class Document {
 public:
  Document(Values values, uint64_t number) : state_(number) {
    if (values == Values::kMixed) {
      MakeAny(number);
    } else if (values == Values::kRandom) {
      MakeRandom(kJsonPattern.size());
    } else if (values == Values::kSmall) {
      MakeFrom<kSmallPattern>(number);
    } else {
      MakeFrom<kJsonPattern>(number);
    }
  }

  std::string_view text() const { return {bytes_.data(), size_}; }

  // The other strings in the replies, such as scores and stream IDs, are shorter than any value.
  static bool CanHaveSize(Values values, size_t size) {
    if (values == Values::kMixed) return size >= kSmallPattern.size() && size <= kLongest;
    return size == (values == Values::kSmall ? kSmallPattern : kJsonPattern).size();
  }

 private:
  static constexpr size_t kLongest = 920;
  // N is a digit of the document's number, # is a random digit, and % is a random hex digit.
  static constexpr std::string_view kJsonPattern =
      R"({"id":"NNNNNNNNNNNN","type":"order.created","time":"2026-01-1#T1#:3#:2#.###Z",)"
      R"("trace":"%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%","email":"user#######@example.com",)"
      R"("items":[{"sku":"%%%%%%%%","count":1#,"price":1##.##}],"currency":"EUR",)"
      R"("status":"pending","retry":#})";
  static_assert(kJsonPattern.size() == 256);
  static constexpr std::string_view kSmallPattern = R"({"id":"NNNNNNNNNNNN","t":"%%%%"})";
  static_assert(kSmallPattern.size() == 32);

  template <const std::string_view& kPattern>
  void MakeFrom(uint64_t number) {
    static constexpr auto kRandomPlaces = [] {
      std::array<size_t, std::ranges::count(kPattern, '#') + std::ranges::count(kPattern, '%')>
          all{};
      size_t found = 0;
      for (size_t at = 0; at < kPattern.size(); ++at) {
        if (kPattern[at] == '#' || kPattern[at] == '%') all[found++] = at;
      }
      return all;
    }();
    size_ = kPattern.size();
    std::ranges::copy(kPattern, bytes_.begin());
    PutDigits(number, kPattern.find('N'));
    uint64_t bits = 0;
    for (size_t i = 0; i < kRandomPlaces.size(); ++i, bits >>= 8) {
      if (i % 8 == 0) bits = NextRandom(state_);
      char& byte = bytes_[kRandomPlaces[i]];
      byte = "0123456789abcdef"[(bits & 255) * (byte == '#' ? 10 : 16) >> 8];
    }
  }

  void MakeAny(uint64_t number) {
    const uint64_t choice = NextRandom(state_);
    const uint64_t kind = choice % 5;
    if (kind < 2) return MakeFrom<kJsonPattern>(number);
    if (kind == 2) return MakeFrom<kSmallPattern>(number);
    if (kind == 3) return MakeRandom(32 + (choice >> 32) % 449);
    MakeWords(number, 40 + (choice >> 32) % (kLongest - 39));
  }

  void MakeRandom(size_t size) {
    size_ = size;
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
      const uint64_t bits = NextRandom(state_);
      std::memcpy(&bytes_[at], &bits, sizeof(bits));
    }
  }

  void MakeWords(uint64_t number, size_t size) {
    static constexpr std::array<std::string_view, 32> kWords = {
        " the",    " of",       " and",      " to",      " a",         " in",        " is",
        " that",   " customer", " order",    " was",     " delivered", " yesterday", " please",
        " refund", " account",  " payment",  " failed",  " we",        " will",      " contact",
        " you",    " again",    " tomorrow", " because", " address",   " changed",   " thanks",
        " for",    " your",     " message",  "."};
    size_ = size;
    PutDigits(number, 0);
    uint64_t bits = 0;
    for (size_t at = kDigits, i = 0; at < size; ++i, bits >>= 5) {
      if (i % 12 == 0) bits = NextRandom(state_);
      const std::string_view word = kWords[bits % kWords.size()];
      at += word.copy(&bytes_[at], size - at);
    }
  }

  void PutDigits(uint64_t number, size_t first) {
    for (size_t at = first + kDigits; at > first; --at, number /= 10)
      bytes_[at - 1] = static_cast<char>('0' + number % 10);
  }

  static constexpr size_t kDigits = 12;
  uint64_t state_;
  size_t size_ = 0;
  std::array<char, kLongest> bytes_;
};

}  // namespace holdfast::bench
