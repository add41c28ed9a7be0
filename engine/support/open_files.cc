#include "engine/support/open_files.h"

#include <sys/resource.h>

#include <algorithm>

namespace holdfast {
namespace {

constexpr uint64_t kFewestOpenTables = 24;  // RocksDB takes 20, and the pieces take 4.
constexpr uint64_t kAmpleOpenTables = 128;

}  // namespace

uint64_t OpenFileLimit() {
  constexpr uint64_t kUnknownLimit = 1024;  // as redis-server assumes
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : kUnknownLimit;
}

uint64_t TablesOfCheckpointReader(uint64_t limit) {
  return std::clamp(limit / 16, kFewestOpenTables, kAmpleOpenTables);
}

uint64_t LeastTablesOfTier(uint64_t limit) {
  return std::clamp(limit / 8, kFewestOpenTables, kAmpleOpenTables);
}

// A table that is being read stays open beyond any budget, and a merge reads one of each run.
uint64_t TemporaryFilesOfTier(uint64_t limit) {
  constexpr uint64_t kFilesOfMerge = 16;
  constexpr uint64_t kMergesOfTier = 4;  // There are three compactions, and the scans.
  constexpr uint64_t kReaders = 2;       // A backup may run beside a full synchronization.
  return kMergesOfTier * kFilesOfMerge +
         kReaders * (TablesOfCheckpointReader(limit) + kFilesOfMerge);
}

uint64_t FilesOfStore(uint64_t limit, bool keeps_tier) {
  // These are the standard streams, the listening sockets, the logs, the manifest and the locks.
  constexpr uint64_t kPermanentFiles = 32;
  return kPermanentFiles +
         (keeps_tier ? LeastTablesOfTier(limit) + TemporaryFilesOfTier(limit) : 0);
}

}  // namespace holdfast
