// Damage that cannot be rebuilt because the disk has no room for the temporary store, and damage
// that only a read of a page meets. tests/crash/damaged_tier_test.py has the other kinds.
#include "engine/persistence/damage_repair.h"

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "engine/persistence/store_persistence.h"
#include "engine/tier/cold_tier.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/repair/damage_containment.h"
#include "tests/unit/engine/persistence/hooked_disk.h"

namespace holdfast::engine_test {
namespace {

class DamageRepairTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void DamageColdKeys(DrivenStore& store) {
    for (int key = 0; key < 100; ++key)
      ASSERT_EQ(store.Run(fmt::format("SET key{} {:0200}", key, key * 7919)), "OK");
    ASSERT_EQ(store.Run("DEBUG SPILL"), "OK");
    disk_.set_hook([](sim::Call, const std::string& path) -> Status {
      if (!path.contains(KeyRebuild::kDirectoryPrefix)) return {};
      return MakeError(ErrorCode::kNoSpace, "No space left on device");
    });
    for (const auto& entry : std::filesystem::directory_iterator(folder_ / "live-tier")) {
      if (entry.path().extension() != ".sst") continue;
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      file.seekp(100);
      file << "damage";
    }
  }

  HookedDisk disk_;
  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-repair-{}", getpid());
};

TEST_F(DamageRepairTest, ACacheGivesUpWhatItHasNoRoomToRebuild) {
  DrivenStore store(disk_, folder_, {{"max-disk", "1gb"}, {"max-disk-policy", "drop-coldest"}});
  DamageColdKeys(store);
  EXPECT_EQ(store.store().log().damage_repair().Scrub(), 0u);
  EXPECT_TRUE(store.logger().Has("damaged keys are given up"));
}

TEST_F(DamageRepairTest, ACacheCountsTheKeysThatItGivesUpAsEvicted) {
  DrivenStore store(disk_, folder_, {{"max-disk", "1gb"}, {"max-disk-policy", "drop-coldest"}});
  const auto field = [&store](const std::string& section, const std::string& name) {
    const std::string info = store.Run("INFO " + section);
    const std::string start = "\n" + name + ":";
    return std::stoull(info.substr(info.find(start) + start.size()));
  };
  DamageColdKeys(store);
  ASSERT_EQ(store.store().log().damage_repair().Scrub(), 0U);
  const uint64_t discarded = field("tiering", "cold_discarded_keys");
  EXPECT_GT(discarded, 0U);
  EXPECT_EQ(field("stats", "evicted_keys"), discarded);
}

TEST_F(DamageRepairTest, AVolatilePolicyGivesUpNoKeys) {
  DrivenStore store(disk_, folder_,
                    {{"max-disk", "1gb"},
                     {"max-disk-policy", "drop-coldest"},
                     {"maxmemory-policy", "volatile-lru"}});
  DamageColdKeys(store);
  EXPECT_FALSE(store.store().log().damage_repair().Scrub());
  EXPECT_FALSE(store.logger().Has("damaged keys are given up"));
}

TEST_F(DamageRepairTest, AFailedRebuildAsksForOneFullSynchronization) {
  DrivenStore store(disk_, folder_, {});
  DamageColdKeys(store);
  DamageRepair& repair = store.store().log().damage_repair();
  EXPECT_FALSE(repair.Scrub());
  EXPECT_TRUE(repair.TakeNeedForFullSync());
  EXPECT_FALSE(repair.Scrub());
  EXPECT_FALSE(repair.TakeNeedForFullSync());
  disk_.set_hook(nullptr);
  EXPECT_EQ(repair.Scrub(), 0u);
  EXPECT_EQ(store.Run("GET key7"), fmt::format("{:0200}", 7 * 7919));
}

TEST_F(DamageRepairTest, AReadOfAPageNamesItsValueAsASuspect) {
  constexpr uint64_t kAbsentValue = 12345;
  const auto tier = snapshot::LiveTier::Open({.directory = folder_, .checkpoint = ""}).value();
  const auto string = tier->OpenChunks(kAbsentValue, 1'000'000);
  EXPECT_FALSE(memtable::ForEachPage(string->pages, [](std::string_view) { return Status(); }));
  snapshot::DamageContainment containment(*tier, {}, [](const std::string&) {});
  containment.Begin();
  EXPECT_TRUE(containment.SuspectValues().contains(kAbsentValue));
}

}  // namespace
}  // namespace holdfast::engine_test
