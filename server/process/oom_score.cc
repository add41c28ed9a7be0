#include "server/process/oom_score.h"

#include <fmt/core.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>
#include <vector>

namespace holdfast::server {
namespace {

constexpr const char* kFile = "/proc/self/oom_score_adj";
constexpr int64_t kLeast = -1000;
constexpr int64_t kMost = 1000;

}  // namespace

Status OomScore::Follow(const config::Config& config) {
  const auto how = config.Enum<config::OomScoreAdj>("oom-score-adj");
  if (how == config::OomScoreAdj::kNo && !original_) return {};
  if (!original_) {
    int64_t now = 0;
    std::ifstream(kFile) >> now;
    original_ = now;
  }
  int64_t score = *original_;
  if (how != config::OomScoreAdj::kNo) {
    const std::vector<std::string> values = config.Words("oom-score-adj-values");
    const int64_t own = values.empty() ? 0 : std::strtoll(values[0].c_str(), nullptr, 10);
    score = how == config::OomScoreAdj::kRelative ? score + own : own;
  }
  std::ofstream file(kFile);
  file << std::clamp(score, kLeast, kMost) << std::flush;
  if (!file) {
    return MakeError(
        ErrorCode::kIoError,
        fmt::format("unable to set oom_score_adj to {}: {} (only a privileged process can "
                    "lower its score)",
                    std::clamp(score, kLeast, kMost), std::strerror(errno)));
  }
  if (how == config::OomScoreAdj::kNo) original_.reset();
  return {};
}

}  // namespace holdfast::server
