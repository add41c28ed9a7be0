// The interface through which sharding keeps the map in a leader's store. One object belongs to one
// term. Any thread may call it. The calls that change something may block briefly, and fail with
// kUnavailable while the store does not lead in that term.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "engine/commands/placement.h"
#include "engine/commands/slot_map.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class MapStore {
 public:
  virtual ~MapStore() = default;

  // The newest map, which may not be committed yet. It is null if the store has none.
  virtual std::shared_ptr<const commands::Placement> placement() const = 0;
  // Logs the map and puts it in force (M1). `name` is that of the own group. The caller has decided
  // that the map is newer, and makes one such call at a time.
  virtual Status Adopt(const commands::SlotMap& map, const std::string& name) = 0;
  // Logs the deletion of one batch of the keys of these shards, in all databases and without
  // events. It does nothing unless the map still has that version under the shards' locks (M4, M9).
  // Returns true once the shards are empty. None of them may be served or sealed in that version.
  virtual Result<bool> DeleteSomeKeys(const commands::ShardSet& shards, uint64_t map_version) = 0;

  // All that the store has logged so far lies before this position.
  virtual uint64_t LogPosition() const = 0;
  virtual bool IsCommitted(uint64_t position) const = 0;
};

}  // namespace holdfast::cluster
