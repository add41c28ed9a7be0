#include "engine/replication/sync_space.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/disk/disk_usage.h"
#include "engine/persistence/disk/reserve_plan.h"
#include "engine/persistence/store_persistence.h"
#include "snapshot/compression/size_estimate.h"

namespace holdfast {
namespace {

// The reserve comes on top of the data, because writes are held before they take its room. A store
// without a tier also needs room to rewrite its log.
uint64_t VolumeBytesFor(const IncomingData& data, bool has_tier) {
  constexpr uint64_t kRowBytesPerKey = 8;
  constexpr uint64_t kPartOfLargestTable = 16;
  constexpr uint64_t kPreallocatedBytes = uint64_t{4} << 20;
  constexpr uint64_t kPartOfRewrite = 8;  // Its room is reserved by the data's size in memory.
  DiskUsage loaded;
  if (has_tier) {
    loaded.tier = data.rdb_bytes + kRowBytesPerKey * data.keys;
    loaded.largest_table = loaded.tier / kPartOfLargestTable;
  } else {
    loaded.outside = data.command_bytes + std::min(data.command_bytes, kPreallocatedBytes);
    loaded.pending = data.command_bytes + data.command_bytes / kPartOfRewrite;
  }
  const ReservePlan reserve{loaded};
  return loaded.tier + loaded.outside + reserve.Needed() + reserve.Slack();
}

// Returns an empty text if the volume has room. The history yields by itself.
std::string FindLackOfVolume(const DiskUsage& usage, const IncomingData& data, bool has_tier) {
  const uint64_t needed = VolumeBytesFor(data, has_tier);
  const uint64_t beside = usage.Available() + usage.history + usage.released;
  const uint64_t in_place = beside + usage.total;
  if (needed > in_place) {
    return fmt::format(
        "the new data and its reserve need about {} bytes beside the RDB file, and the volume has "
        "room for {}",
        needed, in_place);
  }
  if (needed <= beside || !data.replaces_data || data.is_same_data_set || data.is_ordered)
    return {};
  return fmt::format(
      "the new data and its reserve need about {} bytes, and the volume has room for {} unless the "
      "present data is given up first, which a repeated REPLICAOF allows",
      needed, beside);
}

}  // namespace

// A load that meets `max-disk` can be completed at any time by raising it or by a promotion. So an
// operator's order overrides that limit, but not the size of the volume.
Status CheckRoomForLoad(Core& core, StorePersistence& persistence, File& file,
                        const IncomingData& data) {
  constexpr char kConsequence[] = "The full synchronization goes on";
  // A store that persists nothing may hold all data in memory, and an empty file only frees space.
  const bool persists = core.role() != nullptr || config::PersistsByItself(core.config());
  if (!persists || data.command_bytes == 0) return {};
  DiskLimit& limit = persistence.disk_guard().limit();
  const bool has_tier = persistence.directory().has_tier();
  limit.meter().Measure(/*doubts_quota=*/true);
  DiskUsage usage = limit.meter().usage();
  // The meter knows only the volumes of the machine's own file system.
  usage.free =
      std::min(usage.free, HF_TRY(core.file_system().FreeBytes(core.config().StoreDirectory())));
  if (const std::string lack = FindLackOfVolume(usage, data, has_tier); !lack.empty())
    return persistence.sync_file().AllowUnsafe(lack, "enlarge the volume", kConsequence);
  const auto max_disk = static_cast<uint64_t>(core.config().Integer("max-disk"));
  if (max_disk == 0 || !data.replaces_data || data.is_ordered) return {};
  uint64_t least_bytes = data.command_bytes;
  if (has_tier) least_bytes = HF_TRY(snapshot::EstimateCompressedBytes(file, data.rdb_bytes));
  if (least_bytes <= max_disk) return {};
  return persistence.sync_file().AllowUnsafe(
      fmt::format("the new data needs at least {} bytes, and 'max-disk' is {}", least_bytes,
                  max_disk),
      "raise 'max-disk'", kConsequence);
}

}  // namespace holdfast
