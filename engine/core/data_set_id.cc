#include "engine/core/data_set_id.h"

#include <fmt/core.h>

#include <cstddef>

#include "aof/format/crc32c.h"

namespace holdfast {
namespace {

constexpr size_t kDataSetDigits = 16;
constexpr size_t kStreamIdDigits = 40;

std::string RandomDigits(RandomSource& random, size_t count) {
  std::string digits;
  while (digits.size() < count) digits += fmt::format("{:016x}", random.NextRandom());
  digits.resize(count);
  return digits;
}

std::string WithIdChecksum(std::string_view digits) {
  return fmt::format("{}{:08x}", digits, aof::Crc32c(0, digits));
}

}  // namespace

std::string NewDataSet(DataSetOrigin origin, RandomSource& random) {
  return static_cast<char>(origin) + RandomDigits(random, kDataSetDigits - 1);
}

bool IsDataSet(std::string_view text) {
  return text.size() == kDataSetDigits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool HasOrigin(std::string_view data_set, DataSetOrigin origin) {
  return data_set.starts_with(static_cast<char>(origin));
}

std::string NewStreamId(RandomSource& random, std::string_view data_set) {
  if (!IsDataSet(data_set)) return RandomDigits(random, kStreamIdDigits);
  return WithIdChecksum(std::string(data_set) + RandomDigits(random, kDataSetDigits));
}

std::string DataSetOf(std::string_view stream_id) {
  const std::string_view data_set = stream_id.substr(0, kDataSetDigits);
  const bool names_one =
      IsDataSet(data_set) && stream_id == WithIdChecksum(stream_id.substr(0, 2 * kDataSetDigits));
  return names_one ? std::string(data_set) : std::string();
}

}  // namespace holdfast
