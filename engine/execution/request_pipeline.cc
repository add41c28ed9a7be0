#include "engine/execution/request_pipeline.h"

#include <algorithm>

#include "engine/core/retry_schedule.h"
#include "holdfast/check.h"

namespace holdfast {

bool ChangesSubscriptions(const commands::Transaction& transaction) {
  return std::ranges::any_of(transaction.queue, [](const commands::QueuedCommand& queued) {
    return queued.entry->spec->group == commands::Group::kPubSub &&
           queued.entry->Has(commands::kWhileSubscribed);
  });
}

bool IsReadingColdKeys(const commands::Session& session) {
  if (session.wait.reason != commands::WaitReason::kColdKeys) return false;
  if (session.deferred != nullptr && session.deferred->Done()) return false;
  return session.loads != nullptr && !session.loads->Ready();
}

commands::WaitState WaitToSchedule(const commands::Session& session, int64_t now_ns) {
  commands::WaitState wait = session.wait;
  // The end of the read sends a letter, and no attempt can succeed before that.
  if (wait.reason == commands::WaitReason::kColdKeys)
    wait.deadline_ns = IsReadingColdKeys(session) ? RetrySchedule::kNever : now_ns;
  return wait;
}

bool PipelineReadAhead::OnParked(Executor& executor, commands::Session& session,
                                 std::string_view input, const aof::RequestLimits& limits) {
  constexpr size_t kMostRequests = 128;
  constexpr size_t kMostBytes = 64 << 10;
  if (!Executor::WantsLoads(session)) {
    // No retry during a pause would unpin the keys if memory became short.
    if (session.wait.reason == commands::WaitReason::kPause) executor.ReleaseLoads(session);
    return false;
  }
  aof::RequestParser parser(limits);
  aof::Request request;
  pinned_requests_ = 0;
  size_t offset = 0;
  while (pinned_requests_ < kMostRequests && offset < std::min(input.size(), kMostBytes) &&
         parser.Parse(input.substr(offset), request) == aof::RequestParser::Outcome::kComplete) {
    offset += parser.consumed();
    if (++pinned_requests_ == 1) continue;  // The parked request has asked for its own keys.
    PreparedCommand command{.args = request.args, .entry = nullptr, .key = {}};
    executor.Prepare(session, command);
    executor.LookAhead(session, command);
  }
  HF_CHECK(pinned_requests_ > 0);
  return executor.StartLoads(session);
}

}  // namespace holdfast
