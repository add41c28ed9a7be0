// The generations that the spill log had at one moment. A view never changes and keeps them alive,
// but its newest generation may still grow.
//
// Any thread may use it. Errors are those of SpillGeneration. It is private to snapshot/.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rows/spill_generation.h"

namespace holdfast::snapshot {

struct SpillView {
  struct Entry {
    uint64_t number = 0;  // Later generations have higher numbers.
    std::shared_ptr<const SpillGeneration> generation;
    std::vector<SpaceId> dropped = {};  // The rows of these spaces do not count.

    bool Hides(SpaceId space) const { return std::ranges::find(dropped, space) != dropped.end(); }
  };

  // Returns the newest record of the place, or nothing if RocksDB has to be asked.
  Result<std::optional<SpilledRow>> Find(std::string_view place, bool only_cached,
                                         std::string& buffer) const;
  // The same for several places, which are read together. It calls `take` once for each, in any
  // order. The record is gone when that returns.
  using PlaceAt = std::function<std::string_view(size_t index)>;
  using TakeFound = std::function<void(size_t index, const Result<std::optional<SpilledRow>>&)>;
  void FindEach(size_t count, const PlaceAt& place_at, bool only_cached,
                const TakeFound& take) const;
  void Prefetch(std::string_view place) const;

  std::vector<Entry> entries;  // The oldest comes first.
};

}  // namespace holdfast::snapshot
