#include "server/process/process_settings.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "engine/config/config.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::server {
namespace {

// Only a privileged process can lower its score.
TEST(ProcessSettingsTest, AnOomScoreThatTheSystemRefusesIsLogged) {
  const std::filesystem::path file = "/proc/self/oom_score_adj";
  int before = 0;
  std::ifstream(file) >> before;
  config::Config config;
  const std::string mode[] = {"absolute"};
  ASSERT_TRUE(config.SetAtStart("oom-score-adj", mode));
  const std::string least[] = {"-1000", "0", "0"};
  ASSERT_TRUE(config.SetAtStart("oom-score-adj-values", least));
  engine_test::RecordingLogger log;
  const ProcessSettings settings(config, log);
  int now = 0;
  std::ifstream(file) >> now;
  EXPECT_EQ(log.Has("unable to set oom_score_adj to -1000: "), now != -1000) << log.lines();
  std::ofstream(file) << before;
}

}  // namespace
}  // namespace holdfast::server
