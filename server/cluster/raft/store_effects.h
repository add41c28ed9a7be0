// Carries out on a store what its role demands: it applies committed entries, and it ends what only
// a leader's clients can have. One thread uses it, and the store outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "engine/persistence/replay/follower.h"
#include "engine/store.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {

class StoreEffects final : public RoleEffects {
 public:
  // `on_leadership` gets the term in which the store begins to lead, or 0 when that ends.
  StoreEffects(Store& store, std::function<void(uint64_t term)> on_leadership);

  Status Apply(uint64_t first_index, std::span<const Entry> entries,
               const std::function<void(bool)>& ended) override;
  void BeginLeading(uint64_t term) override { on_leadership_(term); }
  void EndLeading() override;

 private:
  Store& store_;
  const std::function<void(uint64_t term)> on_leadership_;
  Follower follower_;
  std::vector<FollowedFrame> frames_;
};

}  // namespace holdfast::cluster
