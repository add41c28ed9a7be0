// Checks the rules of sharding (sharding-design.md) with the real GroupLeader over simulated
// stores.
//
//   shard_simulation [--seeds A-B]   runs the directed situations, and then random faults
//   shard_simulation --trace SEED    runs one seed, and prints the leaders' logs
//   shard_simulation --rebalance N   measures a rebalance to N groups
#include <fmt/core.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "engine/support/parse_text.h"
#include "server/cluster/shard/message_text.h"
#include "tests/cluster/shard_simulation/runs.h"

namespace holdfast::cluster::shard_simulation {
namespace {

int Conclude(const std::string& failure) {
  if (!failure.empty()) fmt::print("FAILED {}\n", failure);
  return failure.empty() ? 0 : 1;
}

std::string RunSeeds(uint64_t first, uint64_t last, bool prints_log) {
  Counts counts;
  for (uint64_t seed = first; seed <= last; ++seed) {
    const std::string failure = RunSeed(seed, prints_log, counts);
    if (!failure.empty()) return fmt::format("seed {}: {}", seed, failure);
  }
  fmt::print(
      "{} seeds pass: {} writes, {} moves, {} cancellations, {} lost tails, {} lost groups\n",
      last - first + 1, counts.writes, counts.moves, counts.cancellations, counts.lost_tails,
      counts.lost_groups);
  return "";
}

int Main(std::string_view option, std::string_view value) {
  const size_t dash = value.find('-');
  const uint64_t first = ParseNumber<uint64_t>(value.substr(0, dash)).value_or(0);
  const uint64_t last = ParseNumber<uint64_t>(value.substr(dash + 1)).value_or(0);
  if (option == "--seeds" && first > 0 && first <= last) {
    const std::string failure = RunSituations();
    return Conclude(failure.empty() ? RunSeeds(first, last, false) : failure);
  }
  if (option == "--trace" && first > 0) return Conclude(RunSeeds(first, first, true));
  if (option == "--rebalance" && first >= 2 && first <= commands::kMostGroups)
    return Conclude(RunRebalance(first));
  fmt::print(stderr, "usage: shard_simulation [--seeds A-B | --trace SEED | --rebalance GROUPS]\n");
  return 2;
}

}  // namespace
}  // namespace holdfast::cluster::shard_simulation

int main(int argc, char** argv) {
  using holdfast::cluster::shard_simulation::Main;
  if (argc == 1) return Main("--seeds", "1-200");
  return argc == 3 ? Main(argv[1], argv[2]) : Main("", "");
}
