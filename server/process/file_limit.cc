#include "server/process/file_limit.h"

#include <fmt/core.h>
#include <sys/resource.h>

#include <algorithm>
#include <thread>

#include "engine/config/memory_rules.h"
#include "engine/config/storage_rules.h"
#include "engine/support/open_files.h"
#include "engine/support/thread_count.h"

namespace holdfast::server {
namespace {

constexpr uint64_t kFilesOfIoThread = 4;  // epoll sets, timer, wake-ups
// The cold tier keeps its tables open, one for each 32 MB, so this many should be possible.
constexpr uint64_t kMostTierFiles = 16384;
constexpr uint64_t kPartOfThreads = 8;  // The threads take at most this part of a small limit.
constexpr uint64_t kSpareFiles = 32;

// As far towards `wanted` as the system allows; returns the limit then.
uint64_t RaiseFileLimit(uint64_t wanted) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return OpenFileLimit();
  if (limit.rlim_cur >= wanted) return limit.rlim_cur;
  const rlimit all{.rlim_cur = wanted, .rlim_max = std::max<rlim_t>(limit.rlim_max, wanted)};
  if (::setrlimit(RLIMIT_NOFILE, &all) == 0) return wanted;
  const rlimit most{.rlim_cur = std::min<rlim_t>(wanted, limit.rlim_max),
                    .rlim_max = limit.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &most) == 0 ? most.rlim_cur : limit.rlim_cur;
}

// What the process may raise its limit to.
uint64_t HighestFileLimit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : OpenFileLimit();
}

uint64_t FilesWithoutClients(const config::Config& config) {
  return kFilesOfIoThread * IoThreadCount(config) +
         FilesOfStore(/*limit=*/UINT64_MAX, config::KeepsTier(config));
}

// A follower of version 0.3.0 opens a socket to the leader for each of its forwarding clients. The
// result is enough for the leader of five nodes that all have the same `maxclients`.
uint64_t FilesForTwins(const config::Config& config) {
  constexpr uint64_t kFollowers = 4;
  if (config.Text("cluster-tls-cert-file").empty()) return 0;
  return kFollowers * static_cast<uint64_t>(config.Integer("maxclients"));
}

uint64_t MostClients(const config::Config& config, uint64_t limit) {
  return FilesForClients(limit, IoThreadCount(config), config::KeepsTier(config));
}

}  // namespace

size_t IoThreadCount(const config::Config& config) {
  const int64_t wanted = config.Integer("io-threads");
  if (wanted > 0) return static_cast<size_t>(wanted);
  constexpr uint64_t kMost = 128;  // as the parameter has it
  const uint64_t of_files = HighestFileLimit() / kPartOfThreads / kFilesOfIoThread;
  return std::clamp<uint64_t>(std::min(ThreadCount(config::MaxmemoryBytes(config)), of_files), 1,
                              kMost);
}

uint64_t FilesForClients(uint64_t limit, size_t io_threads, bool keeps_tier) {
  const uint64_t others = FilesOfStore(limit, keeps_tier) + kFilesOfIoThread * io_threads;
  return limit > others ? limit - others : 0;
}

Result<std::string> FitClientsToFiles(config::Config& config) {
  const auto wanted = static_cast<uint64_t>(config.Integer("maxclients"));
  const uint64_t needed = wanted + FilesWithoutClients(config);
  const uint64_t best = needed + (config::KeepsTier(config) ? kMostTierFiles : 0);
  // A large tier needs more than that. The soft limit protects only programs that use select.
  RaiseFileLimit(HighestFileLimit());
  const uint64_t limit = RaiseFileLimit(best + FilesForTwins(config));
  const uint64_t possible = MostClients(config, limit);
  if (possible >= wanted) return std::string();
  if (possible == 0) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("Your current 'ulimit -n' of {} is not enough for the server to "
                                 "start. Please increase your open file limit to at least {}. "
                                 "Exiting.",
                                 limit, needed));
  }
  const std::string words[] = {std::to_string(possible)};
  static_cast<void>(config.SetAtStart("maxclients", words));
  return fmt::format(
      "maxclients lowered from {} to {}: the limit of open files is {}; raise it with 'ulimit -n "
      "{}'",
      wanted, possible, limit, needed);
}

Status CheckClientsFit(const config::Config& config) {
  const auto wanted = static_cast<uint64_t>(config.Integer("maxclients"));
  const uint64_t limit =
      RaiseFileLimit(wanted + FilesWithoutClients(config) + FilesForTwins(config));
  const uint64_t possible = MostClients(config, limit);
  if (possible >= wanted) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("The operating system is not able to handle the specified number of "
                               "clients, try with {}",
                               possible));
}

bool IsSpareFile(int fd) {
  const uint64_t limit = OpenFileLimit();
  return static_cast<uint64_t>(fd) + std::min(kSpareFiles, limit / 8) >= limit;
}

}  // namespace holdfast::server
