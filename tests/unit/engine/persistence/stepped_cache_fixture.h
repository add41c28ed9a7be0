// A cache without a disk limit, whose steps only the test runs. One thread uses it, and an error
// fails the test.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "engine/persistence/disk/steady_evictor.h"
#include "engine/tier/cold_tier.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"

namespace holdfast::engine_test {

class SteppedCacheTest : public ColdGroupsTest {
 protected:
  // This is so much that the size of no key is capped.
  static constexpr uint64_t kRoomBytes = 100'000'000;
  static constexpr uint64_t kRangeBytes = 200'000;

  SteppedCacheTest() { random_source_ = &one_number_; }

  ColdTier& tier() { return *store_->store().cold_tier(); }
  SteadyEvictor NewEvictor() { return SteadyEvictor(store_->store().execution()); }
  SteadyEvictor::Outcome Step(SteadyEvictor& evictor, std::optional<uint64_t> least_bytes = 0) {
    const auto after_job = [this] {
      if (meanwhile_) meanwhile_();
      return Status();
    };
    return evictor
        .Step({.room_bytes = room_bytes_, .full_bytes = full_bytes_, .least_bytes = least_bytes},
              {.range_bytes = kRangeBytes,
               .room = [](uint64_t) -> Result<uint64_t> { return UINT64_MAX; },
               .after_job = after_job})
        .value();
  }
  // Returns the number of keys that the steps have deleted. The tier's own thread may rewrite the
  // tables of a step just before the step does, so the freed bytes of an outcome are not reliable.
  template <typename IsDone>
  int StepUntil(const IsDone& is_done) {
    constexpr int kMostSteps = 400;
    SteadyEvictor evictor = NewEvictor();
    int deleted = 0;
    for (int steps = 0; steps < kMostSteps; ++steps) {
      deleted += static_cast<int>(Step(evictor).deleted_keys);
      if (is_done(deleted, evictor.can_drop())) return deleted;
    }
    ADD_FAILURE() << "The steps do not end. They have deleted " << deleted << " keys.";
    return deleted;
  }
  int EvictAtLeast(int keys) {
    return StepUntil([keys](int deleted, bool /*can_drop*/) { return deleted >= keys; });
  }
  void EvictAllCandidates() {
    StepUntil([this](int, bool) { return !DiskCandidates::MayExist(store_->store().core()); });
  }

  OneNumber one_number_;
  uint64_t room_bytes_ = kRoomBytes;
  uint64_t full_bytes_ = 0;
  std::function<void()> meanwhile_;  // It runs between the parts of a step.
};

}  // namespace holdfast::engine_test
