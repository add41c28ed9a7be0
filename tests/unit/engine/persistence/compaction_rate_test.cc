#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <random>
#include <string>

#include "tests/unit/engine/persistence/hooked_disk.h"

namespace holdfast::engine_test {
namespace {

class CompactionRateTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(folder_); }

  HookedDisk disk_;
  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-rate-{}", getpid());
};

// At this default, the compactions would need hours to make room for the writes.
TEST_F(CompactionRateTest, TheDefaultDoesNotApplyWhileWritersWaitForSpace) {
  DrivenStore store(disk_, folder_, {{"max-disk", "8mb"}, {"maxmemory", "8mb"}});
  store.store().config().SetDefault("compaction-rate-limit", 1000);
  std::mt19937 random(1);
  std::string value(2000, 'v');
  for (int i = 0; i < 10'000; ++i) {
    for (char& letter : value) letter = static_cast<char>('a' + random() % 26);
    ASSERT_EQ(store.Run(fmt::format("SET key{} {}", random() % 3000, value)), "OK") << i;
  }
}

}  // namespace
}  // namespace holdfast::engine_test
