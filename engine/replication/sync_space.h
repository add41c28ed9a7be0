// Decides whether the disk has room for the data of a primary's RDB file, before a replica gives up
// its own data for it. The size of the loaded data is an estimate.
//
// The link's thread calls it when the file has been received and verified.
#pragma once

#include <cstdint>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class StorePersistence;

struct IncomingData {
  uint64_t rdb_bytes = 0;
  uint64_t keys = 0;
  uint64_t command_bytes = 0;  // The commands that load the file take so much in a log.
  bool replaces_data = false;  // The store has persisted data of its own.
  bool is_same_data_set = false;
  bool is_ordered = false;  // An operator has asked for this synchronization.
};

// The error is kNoSpace, and says what to do. `repl-allow-unsafe-sync` turns it into a warning.
Status CheckRoomForLoad(Core& core, StorePersistence& persistence, File& file,
                        const IncomingData& data);

}  // namespace holdfast
