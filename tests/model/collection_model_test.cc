// Runs the model of large collections. With the rules nothing may go wrong, and each planted fault
// must be detected. It takes a few seconds by default. For a longer run:
//
//   HOLDFAST_MODEL_STEPS=300000000 HOLDFAST_MODEL_SEED=7 model_test --gtest_filter='Collection*'
#include "tests/model/collection_model.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <utility>

namespace holdfast::model {
namespace {

// One step takes as long as so many steps of the snapshot model, which has the same settings.
constexpr uint64_t kStepsOfTheOther = 40;
constexpr uint64_t kStepsByDefault = 1'000'000;
constexpr uint64_t kStepsOnADisk = 2'000;
constexpr uint64_t kMostStepsOfAFault = 1'000'000;
constexpr uint64_t kSeedByDefault = 7;  // With this seed each fault is detected soon.

uint64_t Setting(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

struct Lives {
  std::string violation;
  uint64_t lives = 0;
  uint64_t steps = 0;
  Events events;

  // Runs one more life, which starts with an empty store.
  void Live(uint64_t seed, Fault fault, ModelRows& rows) {
    SeededRandom random(Setting("HOLDFAST_MODEL_SEED", kSeedByDefault) * 1'000'003 + seed);
    CollectionModel model(random.Next(), fault, rows);
    steps += static_cast<uint64_t>(model.Run(200 + static_cast<int>(random.Below(4000))));
    violation = model.violation();
    for (const auto& [event, count] : std::exchange(rows.events, {})) events[event] += count;
    ++lives;
  }
};

Lives RunLives(Fault fault, uint64_t most_steps) {
  Lives lives;
  while (lives.steps < most_steps && lives.violation.empty()) {
    MemoryRows rows(fault);
    lives.Live(lives.lives, fault, rows);
  }
  return lives;
}

TEST(CollectionModelTest, NothingGoesWrongWithTheRules) {
  const Lives lives =
      RunLives(Fault::kNone, Setting("HOLDFAST_MODEL_STEPS", kStepsByDefault) / kStepsOfTheOther);
  std::cout << "seed " << Setting("HOLDFAST_MODEL_SEED", kSeedByDefault) << ": " << lives.steps
            << " steps in " << lives.lives << " lives\n";
  for (const auto& [event, count] : lives.events)
    std::cout << "  " << event << ": " << count << '\n';
  EXPECT_EQ(lives.violation, "") << "in life " << lives.lives;
  // A run in which none of this happens proves nothing.
  for (const char* event : {"FLUSHDB during a snapshot",
                            "SWAPDB during a snapshot",
                            "checkpoint",
                            "checkpoint with dead pieces",
                            "earlier sweep went on while the log was frozen",
                            "landing that failed after its pieces",
                            "piece table dropped",
                            "piece table rewritten",
                            "pieces landed while the log was frozen",
                            "sweep held back by the freeze",
                            "change with faults",
                            "change without faults",
                            "change of a partly cold tree of three levels",
                            "collection landed in pieces",
                            "crash during a snapshot",
                            "crash in recovery",
                            "expired key deleted",
                            "expiry of a partly cold collection",
                            "image of a key that changes",
                            "landing of pieces that failed",
                            "pages evicted",
                            "pages evicted in turn",
                            "piece swept",
                            "pieces landed ahead of their row",
                            "pieces read",
                            "prepared change swapped in",
                            "read that failed",
                            "read with faults",
                            "read without faults",
                            "restored from an older checkpoint",
                            "roots read",
                            "settled",
                            "share with cold parts read",
                            "snapshot given up",
                            "subtrees read",
                            "sweep in several passes",
                            "sweep that spared held pieces",
                            "sweep that was cancelled",
                            "transfer of a changed tree",
                            "transfer of a partly cold collection",
                            "transfer of a small tree",
                            "transfer of a stored tree",
                            "trim of a partly cold collection",
                            "value freed",
                            "write that found no room"}) {
    const auto found = lives.events.find(event);
    EXPECT_TRUE(found != lives.events.end() && found->second > 0) << event;
  }
}

// These are the same steps, but landings, reads and sweeps use RocksDB.
TEST(CollectionModelTest, NothingGoesWrongOnTheLiveTier) {
  const auto folder =
      std::filesystem::temp_directory_path() / ("holdfast-model-" + std::to_string(getpid()));
  DiskRows rows(folder);
  Lives lives;
  while (lives.steps < kStepsOnADisk && lives.violation.empty())
    lives.Live(lives.lives, Fault::kNone, rows);
  EXPECT_EQ(lives.violation, "") << "in life " << lives.lives;
  EXPECT_GE(lives.events["collection landed in pieces"], 10U);
  EXPECT_GT(lives.events["piece swept"], 0U);
}

class PlantedFaultTest : public testing::TestWithParam<int> {};

TEST_P(PlantedFaultTest, IsDetected) {
  const auto fault = static_cast<Fault>(GetParam());
  const Lives lives = RunLives(fault, kMostStepsOfAFault);
  std::cout << NameOf(fault) << ": " << lives.violation << " after " << lives.steps << " steps in "
            << lives.lives << " lives\n";
  EXPECT_NE(lives.violation, "") << NameOf(fault);
}

INSTANTIATE_TEST_SUITE_P(Each, PlantedFaultTest,
                         testing::Range(1, static_cast<int>(Fault::kFaults)));

}  // namespace
}  // namespace holdfast::model
