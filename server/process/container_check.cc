#include "server/process/container_check.h"

#include <fmt/core.h>

#include "engine/support/group_memory_limit.h"
#include "engine/support/machine_memory.h"
#include "engine/support/resident_size.h"

namespace holdfast::server {
namespace {

uint64_t MebibytesRoundedUp(uint64_t bytes) { return (bytes + (1 << 20) - 1) >> 20; }

}  // namespace

std::optional<std::string> ContainerWarning(int64_t maxmemory, uint64_t cgroup_bytes,
                                            uint64_t machine_bytes) {
  if (cgroup_bytes >= machine_bytes) return std::nullopt;
  const uint64_t limit = maxmemory >= 0 ? static_cast<uint64_t>(maxmemory)
                                        : cgroup_bytes / 100 * static_cast<uint64_t>(-maxmemory);
  if (limit != 0 && MostResidentBytes(limit) <= cgroup_bytes) return std::nullopt;
  const std::string problem = limit == 0
                                  ? "maxmemory is not set"
                                  : fmt::format("with this maxmemory the process may take {} MiB",
                                                MebibytesRoundedUp(MostResidentBytes(limit)));
  const uint64_t fitting = MaxmemoryThatFits(cgroup_bytes);
  const std::string remedy =
      fitting != 0 ? fmt::format("set 'maxmemory {}mb'", fitting >> 20)
                   : fmt::format("raise the cgroup's limit to {} MiB and set 'maxmemory {}mb'",
                                 MebibytesRoundedUp(MostResidentBytes(kLeastAdvisedMaxmemory)),
                                 kLeastAdvisedMaxmemory >> 20);
  return fmt::format("{}, but the cgroup allows only {} MiB, so the kernel may kill the server: {}",
                     problem, cgroup_bytes >> 20, remedy);
}

void WarnIfContainerIsTooSmall(const config::Config& config, Logger& log) {
  if (const auto warning =
          ContainerWarning(config.Integer("maxmemory"), GroupMemoryLimit(), MachineMemoryBytes()))
    log.Write(LogLevel::kWarning, *warning);
}

}  // namespace holdfast::server
