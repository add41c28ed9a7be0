// History holds the last hour of the metrics that the status page plots, in at most about 200 KB.
// The Site owns it, and one thread uses it. A value that is not known is NaN.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

#include "server/monitor/reading.h"

namespace holdfast::monitor {

class History {
 public:
  static constexpr std::chrono::seconds kInterval{5};
  static constexpr std::chrono::seconds kLength = std::chrono::hours(1);

  struct Sample {
    int64_t monotonic_ms = 0;
    std::vector<double> values;  // They are in the order of SeriesNames.
  };

  // A series is named after its INFO field, if it has one. A counter is shown per second.
  static std::vector<std::string_view> SeriesNames();

  // Rates and percentiles describe the time since the previous call.
  void Add(std::shared_ptr<const Reading> reading);
  const std::deque<Sample>& samples() const { return samples_; }

 private:
  std::deque<Sample> samples_;
  std::shared_ptr<const Reading> previous_;
};

}  // namespace holdfast::monitor
