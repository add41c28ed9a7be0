// Claims disk space for a file without contents.
//
// This plain function uses the machine's file system directly, and any thread may call it.
#pragma once

#include <cstdint>

namespace holdfast::aof {

struct ClaimOutcome {
  bool met_quota = false;
  bool was_written = false;  // The volume cannot preallocate.
};

// Extends the file from its size `from` towards `end`, as far as that is possible. A volume that
// cannot preallocate is written to instead, at most `most_written_bytes` in one call.
ClaimOutcome ClaimSpace(int descriptor, uint64_t from, uint64_t end, uint64_t most_written_bytes);

}  // namespace holdfast::aof
