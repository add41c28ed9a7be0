// A GroupSeed holds the contents of the first checkpoint of a new group in a sharded cluster. It is
// a plain value, which any thread may use.
#pragma once

#include <optional>
#include <string>

#include "aof/format/manifest.h"
#include "engine/commands/slot_map.h"
#include "engine/core/settings_record.h"

namespace holdfast::cluster {

struct GroupSeed {
  std::string name;
  // If the root has the cluster ID 0 in it, the new group is that root, and its ID is filled in.
  commands::SlotMap map;
  // The first root has neither of these. It draws a hash key and takes the configured settings.
  std::optional<aof::HashKey> hash_key = {};
  std::optional<SettingsRecord> settings = {};
  // A replacement of the root gets this reply to FUNCTION DUMP, because all groups will copy its
  // functions. So does a group that is replaced with it, because their functions are compared.
  std::string functions = {};
};

}  // namespace holdfast::cluster
