#include "memtable/key.h"

#include <array>
#include <bit>
#include <cstddef>
#include <cstring>

namespace holdfast::memtable {
namespace {

uint64_t LoadLittleEndian(const char* bytes) {
  uint64_t word;
  std::memcpy(&word, bytes, sizeof(word));
  if constexpr (std::endian::native == std::endian::big) word = __builtin_bswap64(word);
  return word;
}

struct SipState {
  uint64_t v0, v1, v2, v3;

  void Round() {
    v0 += v1;
    v1 = std::rotl(v1, 13) ^ v0;
    v0 = std::rotl(v0, 32);
    v2 += v3;
    v3 = std::rotl(v3, 16) ^ v2;
    v0 += v3;
    v3 = std::rotl(v3, 21) ^ v0;
    v2 += v1;
    v1 = std::rotl(v1, 17) ^ v2;
    v2 = std::rotl(v2, 32);
  }

  void Absorb(uint64_t word) {
    v3 ^= word;
    Round();
    v0 ^= word;
  }
};

// Returns the 0 to 7 bytes after the last whole word, little-endian. Overlapping loads replace a
// loop, whose end the processor would mispredict for names of different lengths.
uint64_t LoadTail(std::string_view name) {
  const size_t count = name.size() % 8;
  if (count == 0) return 0;
  if (name.size() > 8) return LoadLittleEndian(name.data() + name.size() - 8) >> (64 - 8 * count);
  const auto byte = [name](size_t i) {
    return uint64_t{static_cast<unsigned char>(name[i])} << (8 * i);
  };
  const uint64_t ends = byte(0) | byte(count / 2) | byte(count - 1);
  return count < 4 ? ends : ends | byte(1) | byte(2) | byte(count - 3) | byte(count - 2);
}

// Most names are short and have no hash tag. For them this is faster than a call of memchr.
bool MayHaveHashTag(std::string_view name) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  constexpr size_t kLongName = 32;
  if (name.size() > kLongName) return true;
  // The top bit of some byte is set in the result exactly if the word contains a brace.
  const auto braces = [](uint64_t word) {
    word ^= kOnes * '{';
    return (word - kOnes) & ~word;
  };
  uint64_t found = braces(LoadTail(name));
  for (size_t at = 0; at + 8 <= name.size(); at += 8) found |= braces(LoadLittleEndian(&name[at]));
  return (found & kOnes * 0x80) != 0;
}

std::string_view HashTagOrName(std::string_view name) {
  const size_t open = name.find('{');
  if (open == std::string_view::npos) return name;
  const size_t close = name.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return name;
  return name.substr(open + 1, close - open - 1);
}

// Tables for eight input bytes at a time: entry [k][b] is the CRC of byte b followed by k zeros.
using CrcTables = std::array<std::array<uint16_t, 256>, 8>;

constexpr CrcTables MakeCrcTables() {
  CrcTables tables{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1;
    tables[0][byte] = static_cast<uint16_t>(crc);
  }
  for (size_t k = 1; k < tables.size(); ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint16_t crc = tables[k - 1][byte];
      tables[k][byte] = static_cast<uint16_t>((crc << 8) ^ tables[0][crc >> 8]);
    }
  }
  return tables;
}

constexpr CrcTables kCrc = MakeCrcTables();

uint16_t Crc16(const char* bytes, size_t size) {
  uint32_t crc = 0;
  while (size >= 8) {
    const uint64_t word = LoadLittleEndian(bytes);
    const auto byte = [word](int i) { return (word >> (8 * i)) & 255; };
    crc = kCrc[7][byte(0) ^ (crc >> 8)] ^ kCrc[6][byte(1) ^ (crc & 255)] ^ kCrc[5][byte(2)] ^
          kCrc[4][byte(3)] ^ kCrc[3][byte(4)] ^ kCrc[2][byte(5)] ^ kCrc[1][byte(6)] ^
          kCrc[0][byte(7)];
    bytes += 8;
    size -= 8;
  }
  for (; size > 0; --size, ++bytes) {
    crc = ((crc << 8) & 0xffff) ^ kCrc[0][(crc >> 8) ^ static_cast<unsigned char>(*bytes)];
  }
  return static_cast<uint16_t>(crc);
}

}  // namespace

[[gnu::flatten]] uint64_t KeyedHash(const HashSeed& seed, std::string_view name) {
  SipState state{seed.k0 ^ 0x736f6d6570736575ULL, seed.k1 ^ 0x646f72616e646f6dULL,
                 seed.k0 ^ 0x6c7967656e657261ULL, seed.k1 ^ 0x7465646279746573ULL};
  for (size_t at = 0; at + 8 <= name.size(); at += 8) state.Absorb(LoadLittleEndian(&name[at]));
  state.Absorb((static_cast<uint64_t>(name.size()) << 56) | LoadTail(name));
  state.v2 ^= 0xff;
  state.Round();
  state.Round();
  state.Round();
  return state.v0 ^ state.v1 ^ state.v2 ^ state.v3;
}

[[gnu::flatten]] uint16_t SlotOf(std::string_view name) {
  if (MayHaveHashTag(name)) name = HashTagOrName(name);
  return Crc16(name.data(), name.size()) & (kSlotCount - 1);
}

}  // namespace holdfast::memtable
