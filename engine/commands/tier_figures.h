// Statistics of the cold tier that the keyspace does not know. The parts of the engine that work
// for the tier add them to INFO's Tiering section.
#pragma once

#include <vector>

#include "engine/stats/info_field.h"

namespace holdfast::commands {

using TierFields = std::vector<InfoField>;

class TierFigures {
 public:
  virtual ~TierFigures() = default;
  // Appends this part's fields. Any thread may call it, and it must not wait for the disk.
  virtual void Add(TierFields& fields) const = 0;
};

}  // namespace holdfast::commands
