// A table of the cold tier that the disk has changed, while the store serves: it rebuilds what lay
// in it from the log. tests/crash/damaged_tier_test.py has the other kinds of damage.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "aof/posix_file_system.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

namespace fs = std::filesystem;

class TierDamageTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  static std::string ValueOf(int key) { return fmt::format("{:0200}", key * 7919); }
  // In memory's place there is room for few of them: most go to the tier, in many landings.
  void Set(int from, int end) {
    for (int i = from; i < end; ++i)
      ASSERT_EQ(Run(fmt::format("SET key{} {}", i, ValueOf(i))), "OK") << i;
  }
  void DamageTables() const {
    for (const auto& entry : fs::directory_iterator(folder_ / "live-tier")) {
      if (entry.path().extension() != ".sst") continue;
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      file.seekp(100);
      file << "damage";
    }
  }
};

// Nobody reads the damaged table but a compaction: there is one as soon as there are ten tables.
TEST_F(TierDamageTest, WhatACompactionMeetsIsRebuiltFromTheLog) {
  constexpr int kInATable = 200;
  constexpr int kTables = 30;
  constexpr int kKeys = kTables * kInATable;
  Open({});
  Set(0, kInATable / 2);  // the smallest: it is worth merging with all others
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  DamageTables();
  for (int table = 1; table < kTables; ++table) {
    Set(table * kInATable, (table + 1) * kInATable);
    Run("DEBUG SPILL");  // All keys leave memory. Counting them afterwards may meet the damage.
  }
  EXPECT_TRUE(Eventually([&] { return log_.Has("damaged keys have been rebuilt"); }));
  EXPECT_EQ(Run("DAMAGE SCRUB"), "0");
  for (int starts = 0; starts < 2; ++starts) {
    for (int i = 0; i < kInATable / 2; ++i) ASSERT_EQ(Run(fmt::format("GET key{}", i)), ValueOf(i));
    for (int i = kInATable; i < kKeys; i += 7)
      ASSERT_EQ(Run(fmt::format("GET key{}", i)), ValueOf(i));
    Close();
    Open({});
  }
  EXPECT_EQ(Run("DBSIZE"), std::to_string(kKeys - kInATable / 2));
  Close();
}

}  // namespace
}  // namespace holdfast::engine_test
