// Reads how much memory and how many processors the process's control groups allow (systemd's
// MemoryMax= and CPUQuota=, or a container's limits). Any thread may call these functions.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

// The smallest limit on the way from the process's own group to the top; UINT64_MAX: none.
// `root` stands before /proc and /sys.
uint64_t GroupMemoryLimit(const std::string& root = "");
// As many processors as the time that it gets in a period is worth, parts of one counted whole.
// UINT64_MAX: no limit.
uint64_t GroupProcessors(const std::string& root = "");

}  // namespace holdfast
