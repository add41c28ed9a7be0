// One run of the simulation: a cluster serves clients for some seconds of random faults. Then the
// faults end, and the cluster has to recover with all that its replies have shown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/cluster/simulation/world.h"

namespace holdfast::cluster::simulation {

// Returns what went wrong, or an empty text. It adds to `counts`.
std::string RunScenario(uint64_t seed, size_t nodes, bool verbose, Counts& counts);

}  // namespace holdfast::cluster::simulation
