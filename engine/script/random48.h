// Generates the numbers of math.random. As in Redis, they are those of lrand48() for the same seed,
// on every machine. One thread at a time may use a generator.
#pragma once

#include <cstdint>

namespace holdfast::script {

class Random48 {
 public:
  void Seed(int32_t seed) { state_ = (uint64_t{static_cast<uint32_t>(seed)} << 16) | 0x330E; }
  // 31 bits.
  uint32_t Next() {
    state_ = (state_ * 0x5DEECE66DULL + 0xB) & ((uint64_t{1} << 48) - 1);
    return static_cast<uint32_t>(state_ >> 17);
  }

 private:
  uint64_t state_ = 0x1234ABCD330EULL;
};

}  // namespace holdfast::script
