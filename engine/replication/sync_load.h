// Replaces the store's data by the contents of a primary's RDB file.
//
// From the deletion until the end of the load the position says that the data is incomplete, and
// clients get LOADING. The load needs no connection to the primary. The link's thread owns this
// class, and has called LinkControl::BeginChanges. After an error the data may be incomplete.
#pragma once

#include <functional>

#include "engine/core/core.h"
#include "engine/core/progress_meter.h"
#include "engine/persistence/store_persistence.h"
#include "engine/persistence/sync_file.h"
#include "engine/replication/link_control.h"
#include "engine/replication/primary_writer.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class SyncLoad {
 public:
  SyncLoad(Core& core, StorePersistence& persistence, LinkControl& control, PrimaryWriter& writer)
      : core_(core),
        persistence_(persistence),
        control_(control),
        writer_(writer),
        progress_(core.clock(), core.logger()) {}

  // `waiting` is also called after each batch of keys, without a reason. The load ends with
  // kUnavailable if it returns false.
  Status Run(File& file, const SyncLabel& label, const PrimaryWriter::Waiting& waiting);

 private:
  Status Clear(const PrimaryPosition& incomplete, const PrimaryWriter::Waiting& waiting);

  Core& core_;
  StorePersistence& persistence_;
  LinkControl& control_;
  PrimaryWriter& writer_;
  ProgressMeter progress_;
};

}  // namespace holdfast
