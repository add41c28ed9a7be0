#include "snapshot/format/column_families.h"

#include "holdfast/check.h"

namespace holdfast::snapshot {

std::string BigEndianKey(uint64_t value, std::string_view rest) {
  std::string out;
  out.reserve(sizeof(value) + rest.size());
  for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>(value >> shift));
  out += rest;
  return out;
}

uint64_t FromBigEndian(std::string_view bytes) {
  HF_CHECK(bytes.size() >= sizeof(uint64_t));
  uint64_t value = 0;
  for (const char byte : bytes.substr(0, sizeof(uint64_t)))
    value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

}  // namespace holdfast::snapshot
