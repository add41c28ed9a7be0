// A snapshot beside traffic (residency.md, S0 to S8): the data set as of one cut becomes
// a checkpoint, and the checkpoint with the log since the cut becomes the data set that the
// manifest names, by one rename. It costs what changed since the last one: entries that are clean
// lie in the tier already.
//
//   S0 the next log file            S1 gate: rotate, flip epochs, hold new writes, take the counts
//   S2 walk what is unsaved         S3 wait until it has landed
//   S4 checkpoint; the hold ends    S5 seal it    S6, S7 one manifest switch    S8 remove the old
//
// No fork and no copy of memory; traffic waits for the gate only (microseconds). A snapshot that
// fails or is overtaken by FLUSHALL leaves the old checkpoint and all log files as they were. Owned
// by the SaveScheduler; runs on its maintenance thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "engine/keyspace/cut_walk.h"
#include "engine/persistence/save/log_rewrite.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/damage_record.h"

namespace holdfast {

class ColdTier;

class SnapshotRun final : public BackgroundRewrite, private keyspace::CutSink {
 public:
  SnapshotRun(RewriteEnvironment environment, ColdTier& tier);

  Result<RewriteOutcome> Run() override;
  void Cancel() override { cancelled_.store(true, std::memory_order_relaxed); }
  SaveSize size() const override;

 private:
  void Image(const keyspace::CutImage& image) override;
  Result<RewriteOutcome> Take();
  void TakeCounts();
  void TakeDamage();
  void CorrectCounts();
  RewriteOutcome KeepUnlisted(const std::string& name);
  Status CheckTrust();
  Result<RewriteOutcome> Walk(keyspace::CutWalk& walk, WalkProgress& progress);
  Status Verify(const std::string& name);
  std::string PreviousCheckpoint() const;
  Status Seal(const std::string& name);
  Status PutTypes(const std::string& checkpoint);
  Status Publish(const std::string& name, const std::string& first_log);
  std::string PathOf(const std::string& name) const;

  const RewriteEnvironment environment_;
  ColdTier& tier_;
  snapshot::CheckpointMetadata metadata_;
  uint64_t sealed_bytes_ = 0;
  // The code of the function libraries, as it was at the cut.
  std::vector<std::shared_ptr<const std::string>> libraries_;
  std::string position_note_;  // This is the position in a primary's stream at the cut.
  std::string shared_settings_;
  std::string slot_map_;
  // What was damaged at the cut, and where the counts of the keys may be wrong because of it.
  snapshot::DamageRecord damage_;
  std::vector<snapshot::PlaceRange> recounts_;
  std::atomic<bool> cancelled_{false};
};

}  // namespace holdfast
