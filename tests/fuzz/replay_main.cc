// Runs a fuzz target over files instead of under libFuzzer: each seed, each of its prefixes, and
// each with one byte changed, at as many places as make some thousand inputs a target. So
// tools/test guards what fuzzing once found, and adding seeds does not make it slow.
//
//   fuzz_replay NAME FOLDER...     runs the target of NAME_fuzz.cc
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "tests/fuzz/replayed_targets.h"

namespace {

using holdfast::fuzz::Target;

std::map<std::string, Target*>& TargetsByFile() {
  static std::map<std::string, Target*> targets;
  return targets;
}

constexpr size_t kPlaces = 2048;     // of all seeds
constexpr size_t kLeastPlaces = 16;  // of one seed

// From a buffer of exactly that size, so that a read past the end is one of the allocation.
void Run(Target* target, const std::vector<uint8_t>& input) {
  const std::vector<uint8_t> exact(input.begin(), input.end());
  target(exact.data(), exact.size());
}

void Replay(Target* target, const std::vector<uint8_t>& seed, size_t places) {
  Run(target, seed);
  const size_t step = std::max<size_t>(1, seed.size() / places);
  for (size_t at = 0; at < seed.size(); at += step) {
    Run(target, {seed.begin(), seed.begin() + static_cast<ptrdiff_t>(at)});
    std::vector<uint8_t> changed = seed;
    changed[at] = static_cast<uint8_t>(changed[at] ^ (1U << (at % 8)));
    Run(target, changed);
  }
}

std::vector<uint8_t> ReadFile(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

}  // namespace

bool holdfast::fuzz::AddTarget(const char* path, Target* target) {
  TargetsByFile()[std::filesystem::path(path).filename()] = target;
  return true;
}

int main(int count, char** arguments) {
  const auto target = TargetsByFile().find(std::string(count > 1 ? arguments[1] : "") + "_fuzz.cc");
  if (target == TargetsByFile().end()) {
    std::fprintf(stderr, "usage: fuzz_replay NAME FOLDER..., where NAME_fuzz.cc is a target\n");
    return 2;
  }
  std::vector<std::filesystem::path> seeds;
  for (int i = 2; i < count; ++i) {
    std::error_code error;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(arguments[i], error)) {
      if (entry.is_regular_file()) seeds.push_back(entry.path());
    }
    if (error) std::fprintf(stderr, "%s: %s\n", arguments[i], error.message().c_str());
  }
  if (seeds.empty()) return 1;
  const size_t places = std::max(kLeastPlaces, kPlaces / seeds.size());
  for (const auto& seed : seeds) {
    // Named first, so that a crash says which seed it was.
    std::fprintf(stderr, "seed %s\n", seed.c_str());
    Replay(target->second, ReadFile(seed), places);
  }
  std::printf("%zu seeds replayed\n", seeds.size());
  return 0;
}
