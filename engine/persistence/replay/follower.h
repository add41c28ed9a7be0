// Applies the frames that a leader has logged to a store that is serving reads.
//
// Frames are applied under the script lock, and a group of several commands marks its shards as a
// script does. So readers never see half of a group, and a snapshot never begins inside a frame.
// One thread uses this class. After an error the store is incomplete and must not be used any more.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/execution/replayer.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast {

struct FollowedFrame {
  uint64_t number = 0;
  UnixMs unix_ms = 0;
  std::string_view payload;
};

class Follower {
 public:
  explicit Follower(Execution& execution) : execution_(execution), replayer_(execution) {}

  // `ended` is called before a snapshot can begin. It learns whether all frames were applied.
  Status Apply(std::span<const FollowedFrame> frames, const std::function<void(bool)>& ended);

 private:
  Status ApplyFrame(const FollowedFrame& frame, std::span<const FollowedFrame> later);
  void PrefetchColdKeys(const aof::LogGroup& group, std::span<const FollowedFrame> later);

  Execution& execution_;
  Replayer replayer_;
  aof::LogBatch batch_;
  std::vector<PreparedCommand> commands_;  // It runs parallel to the commands of `batch_`.
};

}  // namespace holdfast
