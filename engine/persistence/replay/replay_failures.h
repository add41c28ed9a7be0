// Decides what it means when a logged command fails during replay.
//
// A command that does not fit the data, such as RENAME of a missing key, has no effect. Replay goes
// on behind it with a warning, as redis-server does. A command that this server does not understand
// ends the start, because it did change the data of the server that logged it. Whether a log can be
// opened therefore depends on its commands alone, and aof-check can tell without loading the data.
//
// One replay owns it, and any of that replay's threads may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast {

class Core;

enum class ReplayFailure {
  kDoesNotFitData,
  kNeedsDatabase,  // it names a database beyond the parameter `databases`
  kNotSupported,
  kOfTheStore,  // the command is not at fault: the cold tier failed, or memory ran out
};

// `error` is what Replayer::Replay returned.
ReplayFailure ClassifyReplayFailure(const Error& error);

// "'SET'", or for FUNCTION LOAD also the library's first line, which has its name.
std::string DescribeLogged(std::span<const std::string_view> args);

class ReplayFailures {
 public:
  explicit ReplayFailures(Core& core) : core_(core) {}

  // Returns ok if replay goes on, and otherwise the error that ends it.
  Status Judge(const Error& error, std::span<const std::string_view> args, const std::string& file,
               uint64_t offset);
  // Reports the total if not every failure had a warning of its own.
  void ReportTotal();

 private:
  Core& core_;
  std::atomic<uint64_t> skipped_{0};
};

}  // namespace holdfast
