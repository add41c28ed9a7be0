// Claims disk space for a file without contents, and finds out in that way how much space a quota
// leaves.
//
// These plain functions use the machine's file system directly, and any thread may call them.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::aof {

// Extends the file from its size `from` towards `end`, as far as that is possible. A volume that
// cannot preallocate is written to instead, at most `most_written_bytes` in one call.
void ClaimSpace(int descriptor, uint64_t from, uint64_t end, uint64_t most_written_bytes);

struct ProbeLimits {
  uint64_t bytes = 0;
  uint64_t written_bytes = 0;  // This applies to a volume that cannot preallocate.
  uint64_t memory_bytes = 0;   // This applies to a volume whose files may be kept in memory.
};

struct ProbeResult {
  uint64_t granted_bytes = 0;
  bool reached_quota = false;
  bool was_written = false;  // The volume cannot preallocate.
};

// Claims as much space in the directory as the limits and a quota allow, but at most half of the
// volume's free space. It uses a file without a name, and releases the space at once.
ProbeResult ProbeSpace(const std::string& directory, const ProbeLimits& limits);

}  // namespace holdfast::aof
