// Besides the data and the arguments, a command's result may depend on a time and a seed, which are
// fixed before it runs. A standalone store takes them from its clock and random generator. A store
// that applies a command decided elsewhere is given them, and so gets the same result.
#pragma once

#include <cstdint>

#include "holdfast/clock.h"

namespace holdfast::commands {

struct Stamp {
  UnixMs now_ms = 0;
  uint64_t seed = 0;
};

}  // namespace holdfast::commands
