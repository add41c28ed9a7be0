// A table of the cold tier that the disk has changed, while the store serves: what lies in it is
// answered with an error and everything else as ever; the log has what it lost.
#include <fmt/core.h>
#include <gmock/gmock.h>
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
  // All keys leave memory; then it counts what there is, and says what it met.
  void SpillBesideDamage() {
    ASSERT_THAT(Run("DEBUG SPILL"), testing::HasSubstr("listing cold keys: Corruption"));
    ASSERT_EQ(std::to_string(Number("cold_keys")), Run("DBSIZE"));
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
TEST_F(TierDamageTest, WhatACompactionMeetsStopsSnapshotsAndNothingElse) {
  constexpr int kInATable = 200;
  constexpr int kTables = 30;
  constexpr int kKeys = kTables * kInATable;
  Open({});
  Set(0, kInATable / 2);  // the smallest: it is worth merging with all others
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  DamageTables();
  for (int table = 1; table < kTables; ++table) {
    Set(table * kInATable, (table + 1) * kInATable);
    SpillBesideDamage();
  }
  EXPECT_TRUE(Eventually([&] { return log_.Has("cold tier cannot be trusted"); }));
  EXPECT_EQ(Run("SAVE"), "ERR the snapshot failed: see the server's log");
  Set(kKeys, kKeys + kInATable);
  SpillBesideDamage();
  for (int i = kInATable; i < kKeys + kInATable; i += 7)
    ASSERT_EQ(Run(fmt::format("GET key{}", i)), ValueOf(i));
  Close();
  Open({});
  for (int i = 0; i < kInATable / 2; ++i) ASSERT_EQ(Run(fmt::format("GET key{}", i)), ValueOf(i));
  for (int i = kInATable; i < kKeys + kInATable; i += 7)
    ASSERT_EQ(Run(fmt::format("GET key{}", i)), ValueOf(i));
  Close();
}

}  // namespace
}  // namespace holdfast::engine_test
