// Simulates clusters from seeds, with the real consensus, log and stores (see scenario.h).
//
// The seeds run in a child process, so that the seed is also reported after a crash or a hang.
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "server/cluster/raft/libraft.h"
#include "tests/cluster/simulation/scenario.h"

namespace holdfast::cluster::simulation {
namespace {

constexpr char kUsage[] =
    "usage: cluster_simulation [--seeds A[-B]] [--seconds N] [--nodes 3|5] [--verbose]\n"
    "It runs each seed with 3 and with 5 nodes, until the seeds or the seconds are used up.\n";
constexpr unsigned kMostSecondsOfRun = 120;
// With fewer runs than this, some kinds of events may well be missing.
constexpr uint64_t kRunsForAllEvents = 20;

struct Arguments {
  uint64_t first_seed = 1;
  std::optional<uint64_t> last_seed;
  std::optional<uint64_t> seconds;
  std::vector<size_t> sizes = {3, 5};
  bool verbose = false;
};

// The child keeps this up to date in shared memory.
struct Progress {
  uint64_t seed = 0;
  size_t nodes = 0;
  uint64_t runs = 0;
  Counts counts;
};

std::optional<Arguments> ParseArguments(std::span<char*> words) {
  Arguments arguments;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view name = words[i];
    if (name == "--verbose") {
      arguments.verbose = true;
      continue;
    }
    const std::string_view value = ++i < words.size() ? words[i] : "";
    const std::optional<uint64_t> number = ParseNumber<uint64_t>(value);
    if (name == "--seeds") {
      const size_t dash = value.find('-');
      const std::optional<uint64_t> first = ParseNumber<uint64_t>(value.substr(0, dash));
      arguments.last_seed =
          dash == value.npos ? first : ParseNumber<uint64_t>(value.substr(dash + 1));
      if (!first || arguments.last_seed < first) return std::nullopt;
      arguments.first_seed = *first;
    } else if (name == "--seconds" && number && *number > 0) {
      arguments.seconds = number;
    } else if (name == "--nodes" && number && (*number == 3 || *number == 5)) {
      arguments.sizes = {*number};
    } else {
      return std::nullopt;
    }
  }
  if (!arguments.last_seed && !arguments.seconds) return std::nullopt;
  return arguments;
}

void ReportFailure(const Progress& progress, const std::string& reason) {
  const std::string seed = std::to_string(progress.seed);
  std::printf(
      "FAILED seed %s with %zu nodes: %s\nRepeat it with --seeds %s --nodes %zu --verbose\n",
      seed.c_str(), progress.nodes, reason.c_str(), seed.c_str(), progress.nodes);
}

// Returns false if some kind of event never happened, so that the runs say too little.
bool ReportCounts(const Progress& progress) {
  const Counts& counts = progress.counts;
  const std::pair<const char*, uint64_t> rows[] = {
      {"acknowledged writes", counts.acknowledged_writes},
      {"refused writes", counts.refused_writes},
      {"uncertain replies", counts.uncertain_replies},
      {"linearizable and lease reads", counts.reads},
      {"stale reads", counts.stale_reads},
      {"keys seen expired", counts.expired_keys},
      {"elections", counts.elections},
      {"stores discarded by a former leader", counts.discards},
      {"checkpoints", counts.checkpoints},
      {"installed snapshots", counts.installed_snapshots},
      {"crashes", counts.crashes},
      {"power cuts", counts.power_cuts},
      {"disk failures", counts.disk_failures},
      {"salvaged logs", counts.salvaged_logs},
      {"replaced checkpoints", counts.replaced_checkpoints},
      {"changes of the members", counts.member_changes},
      {"acknowledged changes of a password", counts.password_changes},
      {"of those without a fault nearby", counts.calm_password_changes},
      {"logins with the newest password", counts.logins}};
  bool enough = true;
  for (const auto& [name, count] : rows) {
    std::printf("%12s %s\n", std::to_string(count).c_str(), name);
    enough = enough && (count != 0 || progress.runs < kRunsForAllEvents);
  }
  if (!enough) std::printf("FAILED: too little has happened, because a count is 0\n");
  return enough;
}

bool RunSeeds(const Arguments& arguments, Progress& progress) {
  const auto start = std::chrono::steady_clock::now();
  double seconds = 0;
  for (progress.seed = arguments.first_seed;; ++progress.seed) {
    for (const size_t nodes : arguments.sizes) {
      progress.nodes = nodes;
      alarm(kMostSecondsOfRun);
      const std::string failure =
          RunScenario(progress.seed, nodes, arguments.verbose, progress.counts);
      if (!failure.empty()) {
        ReportFailure(progress, failure);
        return false;
      }
      ++progress.runs;
    }
    seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
    if (progress.seed == arguments.last_seed ||
        (arguments.seconds && seconds >= static_cast<double>(*arguments.seconds)))
      break;
  }
  std::printf("Seeds %s to %s have passed: %s runs in %.1f s, %.1f a second\n",
              std::to_string(arguments.first_seed).c_str(), std::to_string(progress.seed).c_str(),
              std::to_string(progress.runs).c_str(), seconds,
              static_cast<double>(progress.runs) / seconds);
  return ReportCounts(progress);
}

int Simulate(const Arguments& arguments) {
  void* shared =
      mmap(nullptr, sizeof(Progress), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  HF_CHECK(shared != MAP_FAILED);
  Progress& progress = *new (shared) Progress;
  const pid_t child = fork();
  HF_CHECK(child >= 0);
  if (child == 0) return RunSeeds(arguments, progress) ? 0 : 1;
  int status = 0;
  HF_CHECK(waitpid(child, &status, 0) == child);
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  ReportFailure(progress, WTERMSIG(status) == SIGALRM ? "the run hangs"
                                                      : "the run has ended with signal " +
                                                            std::to_string(WTERMSIG(status)));
  return 1;
}

}  // namespace
}  // namespace holdfast::cluster::simulation

int main(int argc, char** argv) {
  namespace simulation = holdfast::cluster::simulation;
  const auto arguments = simulation::ParseArguments({argv + 1, argv + argc});
  if (!arguments) {
    std::fputs(simulation::kUsage, stderr);
    return 2;
  }
  if (const holdfast::Status loaded = holdfast::cluster::CheckLibraft(); !loaded) {
    std::fprintf(stderr, "%s\n", loaded.error().message.c_str());
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);  // A crash must not swallow the end of a trace.
  return simulation::Simulate(*arguments);
}
