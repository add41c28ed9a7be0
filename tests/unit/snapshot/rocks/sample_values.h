// Values for the tests of compression, which compress about as well as real ones of their kind.
#pragma once

#include <fmt/core.h>

#include <cstddef>
#include <string>

#include "holdfast/random.h"

namespace holdfast::snapshot::samples {

inline std::string RandomBytes(SeededRandom& random, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Next() >> 56);
  return bytes;
}

inline std::string Hexadecimal(SeededRandom& random, size_t size) {
  std::string text = RandomBytes(random, size);
  for (char& c : text) c = "0123456789abcdef"[c & 15];
  return text;
}

// About 250 bytes of JSON for each order.
inline std::string Orders(SeededRandom& random, int count = 1) {
  std::string text;
  for (int i = 0; i < count; ++i) {
    text += fmt::format(
        R"({{"id":"{:012}","type":"order.created","trace":"{}","email":"user{}@example.com",)"
        R"("items":[{{"sku":"{}","count":{},"price":{}}}],"currency":"EUR","status":"pending"}})",
        random.Below(1'000'000'000), Hexadecimal(random, 64), random.Below(10'000'000),
        Hexadecimal(random, 8), random.Below(20), random.Below(100'000));
  }
  return text;
}

// It has no word in common with an order.
inline std::string LogLine(SeededRandom& random) {
  return fmt::format(
      "<EVENT LEVEL=WARNING HOST=WEB{} THREAD={}><MESSAGE>THE UPSTREAM SERVER HAS CLOSED THE "
      "CONNECTION WHILE THE RESPONSE HEADER WAS BEING READ</MESSAGE><ELAPSED>{}</ELAPSED></EVENT>",
      random.Below(100), random.Below(100'000), random.Below(100'000));
}

}  // namespace holdfast::snapshot::samples
