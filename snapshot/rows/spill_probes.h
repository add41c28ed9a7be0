// Answers the probes of the spill log: whether a key had a row before it was written blindly.
//
// If the log has an earlier row of the key, that row gives the answer when the new one is appended.
// All other probes stay open, and are answered later, many at a time and in key order. The name
// lists answer what they can, and RocksDB the rest. That happens before their generation is
// ingested, so the tables still have the state before the write.
//
// The SpillLog owns it. Any thread may call it. Each probe is reported exactly once, except that
// those of dropped spaces may not be. It is private to snapshot/.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/format/key_batch.h"
#include "snapshot/format/live_tier_types.h"
#include "snapshot/rows/spill_view.h"

namespace holdfast::snapshot {

struct RowDatabase;

// Counts equal answers.
class ProbeTally {
 public:
  void Add(SpaceId space, uint32_t tag, const std::optional<ColdHeader>& found);
  std::vector<ProbeAnswers> List() const;

 private:
  std::map<std::tuple<SpaceId, uint32_t, bool, bool>, uint32_t> counts_;
};

class SpillProbes {
 public:
  SpillProbes(RowDatabase& database, const LiveTierOptions& options)
      : database_(database),
        report_(options.probed),
        lost_probe_tag_(options.lost_probe_tag),
        patience_(options.probe_patience) {}

  // Adds to the tally what the log knows of the batch's probes, which are not appended yet. Returns
  // a flag for each change, which is set if its probe stays open. The view may be null.
  Result<std::vector<bool>> AnswerFromLog(const SpillView* view, const KeyBatch& batch,
                                          ProbeTally& tally) const;
  // Answers and reports the open probes of a generation. The caller has done so for all older ones.
  // After an error they are still open.
  Status AnswerOpen(const SpillView::Entry& entry);
  // The caller holds no lock that the owner of the tier could wait for.
  void Report(const ProbeTally& tally) const;

 private:
  Status Ask(std::span<const std::string> places, std::span<const uint32_t> tags, ProbeTally& tally)
      HF_REQUIRES(mutex_);
  // Returns the indexes of the probes that are still open.
  Result<std::vector<size_t>> AskLists(std::span<const std::string> places,
                                       std::span<const uint32_t> tags, ProbeTally& tally)
      HF_REQUIRES(mutex_);
  bool GivesUp(const Error& error) HF_REQUIRES(mutex_);

  RowDatabase& database_;
  const LiveTierOptions::Probed report_;
  const std::function<uint32_t(memtable::KeyOrder)> lost_probe_tag_;
  const std::chrono::milliseconds patience_;
  Mutex mutex_;
  // All probes before this segment of this generation have been reported.
  uint64_t generation_ HF_GUARDED_BY(mutex_) = 0;
  size_t segment_ HF_GUARDED_BY(mutex_) = 0;
  bool finds_most_ HF_GUARDED_BY(mutex_) = false;  // Most keys of the last probes had a row.
  std::optional<std::chrono::steady_clock::time_point> failing_since_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
