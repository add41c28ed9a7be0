#include "engine/support/group_memory_limit.h"

#include <fmt/core.h>

#include <algorithm>
#include <fstream>
#include <functional>
#include <string_view>

#include "engine/support/parse_text.h"

namespace holdfast {
namespace {

// What a group says, by its path.
using LimitOf = std::function<uint64_t(const std::string& group)>;

// "max" is no number: no limit.
uint64_t LimitIn(const std::string& path) {
  std::ifstream file(path);
  std::string text;
  if (!std::getline(file, text)) return UINT64_MAX;
  const uint64_t bytes = ParseNumber<uint64_t>(text).value_or(0);
  return bytes > 0 ? bytes : UINT64_MAX;
}

// Of two numbers, microseconds and the period that they are of; "max" and -1 are no limit.
uint64_t Processors(const std::string& quota_file, const std::string& period_file) {
  std::ifstream quotas(quota_file);
  int64_t quota = 0;
  int64_t period = 0;
  if (!(quotas >> quota) || quota <= 0) return UINT64_MAX;
  std::ifstream periods(period_file);
  std::istream& rest = period_file.empty() ? quotas : periods;
  if (!(rest >> period) || period <= 0) return UINT64_MAX;
  return static_cast<uint64_t>((quota + period - 1) / period);
}

// Of the group and of all that it lies in. In a container the group may be shown as one outside of
// what is mounted: then the top is what counts.
uint64_t SmallestUpwards(std::string group, const LimitOf& limit_of) {
  uint64_t least = UINT64_MAX;
  for (;;) {
    while (group.ends_with('/')) group.pop_back();
    least = std::min(least, limit_of(group));
    if (group.empty()) return least;
    group.resize(group.rfind('/') == std::string::npos ? 0 : group.rfind('/'));
  }
}

// Lines are "0::/group" of version 2 and "7:memory:/group" of version 1 (cgroups(7)).
uint64_t SmallestOf(const std::string& root, std::string_view controller, const LimitOf& second,
                    const LimitOf& first) {
  uint64_t least = std::min(first(""), second(""));
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const size_t controllers = line.find(':') + 1;
    const size_t group = line.find(':', controllers) + 1;
    if (controllers == 0 || group == 0) continue;
    const std::string listed = "," + line.substr(controllers, group - controllers - 1) + ",";
    if (listed == ",,") least = std::min(least, SmallestUpwards(line.substr(group), second));
    if (listed.contains(fmt::format(",{},", controller)))
      least = std::min(least, SmallestUpwards(line.substr(group), first));
  }
  return least;
}

}  // namespace

uint64_t GroupMemoryLimit(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  return SmallestOf(
      root, "memory",
      [&](const std::string& group) { return LimitIn(mount + group + "/memory.max"); },
      [&](const std::string& group) {
        return LimitIn(mount + "/memory" + group + "/memory.limit_in_bytes");
      });
}

uint64_t GroupProcessors(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  return SmallestOf(
      root, "cpu",
      [&](const std::string& group) { return Processors(mount + group + "/cpu.max", ""); },
      [&](const std::string& group) {
        const std::string folder = mount + "/cpu" + group;
        return Processors(folder + "/cpu.cfs_quota_us", folder + "/cpu.cfs_period_us");
      });
}

}  // namespace holdfast
