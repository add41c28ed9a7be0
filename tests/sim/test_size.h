// The size of a long loop in a unit test. Any thread may ask for it.
#pragma once

#include <concepts>

namespace holdfast {

// Sanitizers check the code that a loop reaches, and a part of its rounds reaches nearly all of it.
// They also make each round several times slower. CI runs every round on the optimized build.
#ifdef HF_SANITIZED
inline constexpr int kTestStride = 5;
#else
inline constexpr int kTestStride = 1;
#endif

// Returns the rounds of a random loop. A loop over all cases advances by kTestStride instead.
template <std::integral Count>
constexpr Count TestRounds(Count full) {
  return (full + kTestStride - 1) / kTestStride;
}

}  // namespace holdfast
