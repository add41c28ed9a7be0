#include "memtable/codec/rdb_string_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "holdfast/random.h"

namespace holdfast::memtable {
namespace {

Result<std::string> ReadStringInParts(std::string_view encoded, size_t part_bytes) {
  RdbDecoder decoder(encoded);
  RdbStringReader reader(decoder);
  HF_TRY_STATUS(reader.Begin());
  std::string bytes;
  while (reader.left() > 0) bytes += HF_TRY(reader.Read(part_bytes));
  return bytes;
}

// It repeats earlier stretches at all distances, between random bytes and zeros.
std::string RepetitiveBytes(size_t size) {
  SeededRandom random(size);
  std::string bytes = "start";
  while (bytes.size() < size) {
    const size_t distance = 1 + random.Next() % std::min<size_t>(bytes.size(), 9000);
    bytes += bytes.substr(bytes.size() - distance, random.Next() % 40);
    bytes.append(random.Next() % 50 == 0 ? 700 : 0, '\0');
    for (uint64_t i = random.Next() % 40; i > 0; --i) bytes += static_cast<char>(random.Next());
  }
  return bytes;
}

TEST(RdbStringReader, ReadsEveryFormInPartsOfAnySize) {
  for (const std::string& bytes : {std::string(), std::string("-7"), std::string("1000"),
                                   std::string("70000"), RepetitiveBytes(100'000)}) {
    for (const bool compress : {false, true}) {
      std::string encoded;
      RdbEncoder(encoded).PutString(bytes, compress);
      EXPECT_EQ(encoded.front() == '\xc3', compress && bytes.size() > 1000);
      for (const size_t part_bytes : {size_t{3}, size_t{4000}, size_t{1} << 20})
        EXPECT_TRUE(ReadStringInParts(encoded, part_bytes) == bytes) << bytes.size();
    }
  }
}

TEST(RdbStringReader, AgreesWithTheDecoderOnDamagedInput) {
  std::string encoded;
  RdbEncoder(encoded).PutString(RepetitiveBytes(300) + std::string(600, 'z'), true);
  ASSERT_EQ(encoded.front(), '\xc3');
  for (size_t at = 0; at < encoded.size(); ++at) {
    EXPECT_FALSE(ReadStringInParts(encoded.substr(0, at), 64).has_value()) << at;
    for (const int bit : {1, 16, 128}) {
      std::string changed = encoded;
      changed[at] = static_cast<char>(changed[at] ^ bit);
      EXPECT_TRUE(ReadStringInParts(changed, 64).value_or("invalid") ==
                  RdbDecoder(changed).GetString().value_or("invalid"))
          << at;
    }
  }
}

}  // namespace
}  // namespace holdfast::memtable
