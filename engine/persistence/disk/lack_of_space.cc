#include "engine/persistence/disk/lack_of_space.h"

#include "aof/write/log_front.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {
namespace {

bool RefusesForLackOfSpace(const aof::LogStats& log) {
  return !log.last_write_ok && log.lacks_space;
}

}  // namespace

bool WritesLackSpace(Core& core, const DataDirectory& directory, const SaveScheduler& scheduler) {
  const aof::LogFront* log = core.log().active();
  ColdTier* tier = directory.tier();
  return scheduler.DiskWasFull() ||
         (tier != nullptr && tier->Failing() && tier->WriteError().code == ErrorCode::kNoSpace) ||
         (log != nullptr && RefusesForLackOfSpace(log->Stats()));
}

bool WritesOrPreallocationsLackSpace(Core& core, const DataDirectory& directory,
                                     const SaveScheduler& scheduler) {
  const aof::LogFront* log = core.log().active();
  return WritesLackSpace(core, directory, scheduler) ||
         (log != nullptr && log->Stats().lacks_space);
}

}  // namespace holdfast
