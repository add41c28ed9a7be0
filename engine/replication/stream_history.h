// Carries the ID and the offset of the replication stream across restarts, so that replicas resume
// it. They are stored as a position note with the data itself. Data that was restored or cut back
// therefore never claims a position that it does not have.
//
// StoreReplication owns it. A node of a cluster has no stream, and does not use it.
#pragma once

#include "engine/replication/offset_file.h"

namespace holdfast {

class Core;
class DataSetGuard;

class StreamHistory {
 public:
  StreamHistory(Core& core, DataSetGuard& guard) : core_(core), guard_(guard), file_(core) {}

  // The data has been loaded, and nothing has changed it yet.
  void Open(bool has_primary, bool has_files);
  // Makes sure that a crash cannot set the offset back or lose the identity of the data set. It may
  // wait for the disk.
  void ProtectOffset();
  // Nothing changes the data any more, and the log is still open.
  void Close();

 private:
  Core& core_;
  DataSetGuard& guard_;
  OffsetFile file_;
  bool open_ = false;
};

}  // namespace holdfast
