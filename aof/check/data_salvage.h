// The part of aof-check that gives up the damaged keys of a data set and keeps the rest, either in
// place for --fix or in an export for --skip-damaged. A CheckpointRepair computes the new
// checkpoint in a scratch directory. The data set changes with one rename of the manifest, so the
// salvage can be interrupted at any point and repeated.
//
// The checker owns it, and one thread uses it. After an error the data set is either the old one or
// the salvaged one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "aof/check/check_report.h"
#include "aof/check/checker.h"
#include "aof/check/checkpoint_check.h"
#include "aof/check/checkpoint_repair.h"
#include "aof/check/data_sink.h"

namespace holdfast::aof {

class DataSalvage {
 public:
  // `tools` must have a CheckpointRepair. The outcome receives the lost keys and the kept files.
  DataSalvage(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
              const CheckTools& tools, CheckReport::Outcome& outcome);
  ~DataSalvage();
  DataSalvage(const DataSalvage&) = delete;
  DataSalvage& operator=(const DataSalvage&) = delete;

  // Call one of these three, once. They choose the request's scratch directory.
  // The caller holds the lock, and has cut the log at its last sound write. The location's
  // checkpoint is the newest. Returns false if the user has declined.
  Result<bool> Repair(SalvageRequest request, CheckpointCheck& checkpoints);
  // Repairs only the tables, and leaves the damaged keys and the log to a server. That is for a log
  // whose commands this program cannot replay.
  Result<bool> RepairTables(SalvageRequest request, CheckpointCheck& checkpoints);
  // Passes the salvaged data to `sink` and completes its export. The source is not changed.
  Status Export(SalvageRequest request, DataSink& sink);

 private:
  Result<SalvagedData> Run(SalvageRequest& request, std::string scratch);
  Result<uint64_t> EstimateSpace(const SalvageRequest& request);
  void ListLostKeys(const SalvagedData& data);
  Status WriteLostKeys(const SalvagedData& data, const std::string& path);
  Result<std::string> SetDamagedFilesAside(const LogLocation& location, const SalvagedData& data);
  Result<Manifest> Install(const LogLocation& location, const SalvagedData& data,
                           Manifest manifest);
  Status RemoveReplacedFiles(const LogLocation& location, const Manifest& installed,
                             const std::string& keep_log_in);
  void NoteKept(std::string path);

  FileSystem& fs_;
  const CheckOptions& options_;
  CheckConsole& console_;
  const CheckTools& tools_;
  CheckReport::Outcome& outcome_;
  std::string scratch_;  // The destructor removes it.
};

// Returns the error of an export that is not allowed to leave the damaged keys out.
std::unexpected<Error> RefuseDamagedExport(std::string_view damage, bool can_fix);

}  // namespace holdfast::aof
