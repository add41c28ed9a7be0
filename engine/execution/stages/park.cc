#include "engine/execution/stages/park.h"

#include <algorithm>
#include <optional>

#include "engine/core/core.h"
#include "engine/session/clients.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

int64_t PauseDeadlineNs(commands::Clients& clients) {
  constexpr int64_t kNsPerMs = 1'000'000;
  constexpr int64_t kNone = commands::WaitState::kNoDeadline;
  if (const std::optional<int64_t> end_ms = clients.PauseEndMs())
    return *end_ms < kNone / kNsPerMs ? *end_ms * kNsPerMs : kNone;
  // Unless a shutdown holds the writes, the pause has ended since the caller looked.
  return clients.HoldsWrites() ? kNone : 0;
}

}  // namespace

Outcome Park(Core& core, commands::Session& session, commands::WaitReason reason,
             int64_t timeout_ns) {
  using commands::WaitReason;
  HF_CHECK(reason != WaitReason::kNone);
  HF_CHECK(reason != WaitReason::kColdKeys || session.loads != nullptr);
  HF_CHECK(reason != WaitReason::kKeys || session.deferred != nullptr);
  session.wait = {.reason = reason, .deadline_ns = timeout_ns};
  if (reason == WaitReason::kPause)
    session.wait.deadline_ns = std::min(timeout_ns, PauseDeadlineNs(core.clients()));
  return Outcome::kParked;
}

}  // namespace holdfast
