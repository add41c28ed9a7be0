// DAMAGE uses this interface to reach a store with a cold tier. The engine implements it.
//
// Any thread may call it, with no lock held. Each call may wait for the disk, and the message of an
// error is the reply.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::commands {

struct DamageList {
  struct Key {
    int database = 0;
    std::string name;
  };
  // Keys of these slots are damaged, and their names are not known.
  struct Range {
    int database = 0;
    int first_slot = 0;
    int last_slot = 0;
  };
  std::vector<Key> keys;
  std::vector<Range> ranges;
};

class DamageControl {
 public:
  virtual ~DamageControl() = default;
  virtual Result<DamageList> List() = 0;
  // Verifies all tables and repairs what it can. Returns the number of keys that stay damaged.
  virtual Result<uint64_t> Scrub() = 0;
  // Makes the damaged keys absent, durably. Returns their number.
  virtual Result<uint64_t> Discard() = 0;
};

}  // namespace holdfast::commands
