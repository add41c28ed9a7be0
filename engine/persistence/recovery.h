// Loads the data set when a store starts, and again for DEBUG RELOAD.
//
// Normally it replays the log that follows the newest checkpoint. A store without a data set may
// import one instead (initial_data.h). The imported data is then written in Holdfast's own format:
// as a checkpoint if the store has a cold tier, and as the base of the log otherwise.
//
// The thread that opens the store calls Prepare, Attach and Run, in this order. Any thread may call
// the other methods. This class has no lock, and its progress counters are atomic.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "aof/read/log_reader.h"
#include "aof/read/log_recovery.h"
#include "engine/commands/persistence.h"
#include "engine/core/progress_meter.h"
#include "engine/persistence/directory/initial_data.h"
#include "engine/persistence/replay/replay.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {

class BaseWriter;
class Core;
class DataDirectory;
class Execution;
class SaveScheduler;

class Recovery {
 public:
  Recovery(Core& core, DataDirectory& directory, SaveScheduler& scheduler);

  // Finds out what there is to load. The directory is open, and its seed is not chosen yet.
  Status Prepare();
  void Attach(Execution& execution);
  // Loads the data, opens the log if appendonly is set, and starts the scheduler.
  Status Run();
  // Makes Run return kUnavailable if it is still reading or importing.
  void Cancel();
  commands::LoadFigures Progress() const;
  // Logs the progress of a load that takes long. A timer calls this.
  void ReportProgress();

  // Empties the keyspace and replays the log, under the global lock. The store must not have a cold
  // tier, and the caller must hold no lock. A log that cannot be read leaves the keyspace as it
  // was. If the replay fails all the same, the store stays in the loading state until a restart.
  Status ReloadLog();

 private:
  Status FindImport();
  Status UseImportedCheckpoint();
  uint64_t BytesToLoad() const;
  Status LoadLibraries();
  Status LoadPosition();
  Status LoadSharedSettings();
  Status ReplaceCheckpointOfGroup();
  Status AttachToNode();
  Status Replay(aof::LogReader& reader, std::string task_name);
  Status ReplayAndTruncate(aof::LogEnd& end);
  Status CheckVerdict(const aof::LogReader& reader, std::string_view torn_tail_note);
  Status VerifyLog(const aof::LogLocation& location);
  void WarnIfClockIsBehind();
  void ReportLoaded();

  Status Import(aof::LogEnd& end);
  Status LoadImport();
  Status VerifyImportedCheckpoint();
  Status ReplayImportedLog();
  Status PersistImport(aof::LogEnd& end);
  Result<std::string> PersistAsCheckpoint();
  Result<std::string> PersistAsBase(aof::LogEnd& end);
  Status WriteKeyspace(BaseWriter& base);

  Core& core_;
  DataDirectory& directory_;
  SaveScheduler& scheduler_;
  Execution* execution_ = nullptr;
  std::optional<InitialData> import_;  // set while an import is pending

  ReplayProgress progress_;
  ProgressMeter read_meter_;   // It follows `progress_.bytes`.
  ProgressMeter write_meter_;  // It follows the base file that an import writes.
  snapshot::RdbCounts rdb_counts_;
  std::atomic<UnixMs> started_ms_{0};
  std::atomic<int64_t> started_ns_{0};  // the same moment on the monotonic clock
  std::atomic<uint64_t> total_bytes_{0};
};

}  // namespace holdfast
