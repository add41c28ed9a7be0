// Prefetches the cold keys that a replay is about to need. After a start, every key of the
// checkpoint is cold. The keys for a stretch of the log are read together in the tier's order,
// because it would cost ten times as much if each command read its own key.
//
// One worker owns it, and no other thread changes that worker's shards. A command reads any key
// that was not prefetched, so this class affects only the speed.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/persistence/replay/replay_item.h"
#include "engine/tier/ordered_loads.h"

namespace holdfast {

class Execution;

class ReplayAhead {
 public:
  // Of a store without a tier it does nothing.
  explicit ReplayAhead(Execution& execution);

  void Load(const std::deque<ReplayShare>& shares);

 private:
  bool LookForCold();
  void Collect(const ReplayShare& share);
  bool LoadOfShard(size_t first, size_t end);
  bool Search(int database);

  Core& core_;
  std::optional<OrderedLoads> loads_;
  std::vector<bool> cold_;                   // of each shard: some of its keys are
  std::vector<keyspace::KeyHandle> wanted_;  // each once, in the tier's order
  std::vector<snapshot::HotKey> searched_;   // These wait for the next call of Search.
};

}  // namespace holdfast
