#include "engine/persistence/directory/group_data.h"

#include <fmt/core.h>

#include <optional>
#include <utility>

#include "engine/core/core.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/cluster/shard_purger.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

Status DeleteKeysOfOtherGroups(Execution& execution, const commands::ShardSet& shards) {
  ColdTier* tier = execution.cold_tier();
  HF_CHECK(tier != nullptr && execution.core().log().active() == nullptr);
  BackgroundWriter writer(execution);
  ShardPurger purger;
  while (true) {
    const ShardPurger::Progress progress = HF_TRY(purger.DeleteBatch(writer, shards, 0));
    if (progress == ShardPurger::Progress::kEmpty) return {};
    if (progress == ShardPurger::Progress::kHeld) HF_TRY_STATUS(tier->WaitUntilLanded());
  }
}

}  // namespace

Result<bool> LoadGroupMap(Execution& execution, const std::string& checkpoint) {
  Core& core = execution.core();
  HF_CHECK(core.loading());
  std::optional<GroupMap> stored = HF_TRY(ReadCheckpointMap(core.file_system(), checkpoint));
  if (!stored) return false;
  if (core.role() != nullptr) {
    keyspace::LockedShards all_shards(core.keyspace());
    const auto script_lock = core.keyspace().LockWhole(all_shards);
    core.map().PutInForce(core.map().Place(*std::move(stored)));
    return false;
  }
  if (core.parts().keeps_shared_settings) {
    core.map().KeepForNewCluster(std::move(stored->map), std::move(stored->name));
    return false;
  }
  if (stored->map.groups.size() == 1 && stored->map.root().name == stored->name) return false;
  const commands::ShardSet owned = stored->map.ShardsOf(stored->name);
  core.Report(
      LogLevel::kWarning,
      fmt::format("The data comes from the group '{}' of a sharded cluster. This standalone "
                  "store has only the keys of that group's slots ({}), and no longer keeps "
                  "the slot map.",
                  stored->name, owned.any() ? commands::FormatSlotRanges(owned) : "none"));
  HF_TRY_STATUS(DeleteKeysOfOtherGroups(execution, ~owned));
  return true;
}

}  // namespace holdfast
