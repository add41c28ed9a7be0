// The seed of a randomized unit test. Any thread may ask for it.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace holdfast {

// Every run uses the same seed, unless HOLDFAST_SEED names another one.
inline uint64_t TestSeed() {
  const char* text = std::getenv("HOLDFAST_SEED");
  return text != nullptr ? std::strtoull(text, nullptr, 10) : 1;
}

}  // namespace holdfast
