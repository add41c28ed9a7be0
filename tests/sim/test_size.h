// The size of a long random loop in a unit test. Any thread may ask for it.
#pragma once

#include <concepts>

namespace holdfast {

// Sanitizers check the code that a loop reaches, and most of it is reached in the first rounds.
// They also make each round several times slower. CI runs the full number on the optimized build.
template <std::integral Count>
constexpr Count TestRounds(Count full) {
#ifdef HF_SANITIZED
  constexpr Count kDivisor = 5;
  return (full + kDivisor - 1) / kDivisor;
#else
  return full;
#endif
}

}  // namespace holdfast
