// What a command's result may depend on beside contents and arguments: a time and a seed, fixed
// before it runs. Standing alone a store takes them from its clock and generator; who applies what
// was decided elsewhere is given them, and gets the same.
#pragma once

#include <cstdint>

#include "holdfast/clock.h"

namespace holdfast::commands {

struct Stamp {
  UnixMs now_ms = 0;
  uint64_t seed = 0;
};

}  // namespace holdfast::commands
