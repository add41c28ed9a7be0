#include "engine/persistence/replay/replay_estimate.h"

#include <algorithm>

namespace holdfast {
namespace {

constexpr double kNsPerByte = 3;
constexpr double kNsPerChange = 200;
constexpr double kNsPerColdKey = 1000;
// Loading a value and spilling it again costs between 5 and 100 ns a byte, depending on its type
// and on how much compaction has to keep up with.
constexpr double kNsPerLoadedByte = 5;
constexpr double kMostExtraNsPerLoadedByte = 95;
// The extra cost counts only after a pause of this many times the duration of the last snapshot.
constexpr int64_t kLoadedPauseFactor = 4;
constexpr double kNsPerSpilledByte = 10;
constexpr double kNsPerResidentByte = 3;
// The replay reads each deleted row from the disk, together with the rows around it.
constexpr double kNsPerDroppedByte = 30;
// A snapshot for the sake of resident values waits this many times as long as a replay may take,
// and this many times as long as the last snapshot took.
constexpr int64_t kResidentPauseFactor = 10;
// Of a shorter replay the start around it takes the most.
constexpr int64_t kLeastToLearnNs = 100'000'000;
// A disk that had to be waited for, or another program's work, says little about the next start.
constexpr double kLeastPace = 0.25;
constexpr double kMostPace = 4;

double UsualNs(const LogLength& log) {
  return kNsPerByte * static_cast<double>(log.bytes) +
         kNsPerChange * static_cast<double>(log.changes) +
         kNsPerColdKey * static_cast<double>(log.cold_keys) +
         kNsPerLoadedByte * static_cast<double>(log.loaded_bytes) +
         kNsPerResidentByte * static_cast<double>(log.resident_bytes);
}

}  // namespace

int64_t ReplayEstimate::Ns(const LogLength& log) const {
  constexpr double kLongestNs = 1e18;
  const double measured_ns =
      static_cast<double>(log.slow_commands_ns) + static_cast<double>(log.disk_wait_ns);
  // A replay cannot tell these deletions from others, so Learn says nothing about their cost.
  const double dropped_ns = kNsPerDroppedByte * static_cast<double>(log.dropped_bytes);
  return static_cast<int64_t>(
      std::min(pace_ * UsualNs(log) + measured_ns + dropped_ns, kLongestNs));
}

int64_t ReplayEstimate::NsWithSpills(const LogLength& log, int64_t since_ns) const {
  const double extra_ns =
      std::min(kMostExtraNsPerLoadedByte * static_cast<double>(log.loaded_bytes) +
                   kNsPerSpilledByte * static_cast<double>(log.spilled_bytes),
               static_cast<double>(since_ns));
  return Ns(log) + static_cast<int64_t>(extra_ns);
}

// Large values that stay in memory and keep changing are needed again right after each snapshot.
// If they counted at once, snapshots would run all the time and gain nothing.
bool ReplayEstimate::CallsForSnapshot(LogLength log, int64_t most_ns,
                                      const LastSnapshot& last) const {
  if (log.changes == 0) log.slow_commands_ns = 0;
  if (last.since_ns / kResidentPauseFactor < std::max(most_ns, last.took_ns))
    log.resident_bytes = 0;
  const bool paused = last.since_ns / kLoadedPauseFactor >= last.took_ns;
  // Hot keys count again after each snapshot too, so their reads must not make snapshots frequent.
  const auto most_wait_ns = static_cast<uint64_t>(paused ? std::max<int64_t>(last.since_ns, 0) : 0);
  log.disk_wait_ns = std::min(log.disk_wait_ns, most_wait_ns);
  return NsWithSpills(log, paused ? last.since_ns : 0) >= most_ns;
}

void ReplayEstimate::Learn(const LogLength& replayed, int64_t took_ns) {
  if (took_ns < kLeastToLearnNs || replayed.bytes == 0) return;
  pace_ = std::clamp(static_cast<double>(took_ns) / UsualNs(replayed), kLeastPace, kMostPace);
}

}  // namespace holdfast
