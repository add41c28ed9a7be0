#include "engine/persistence/scrubber.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "snapshot/repair/table_scrub.h"

namespace holdfast {

Scrubber::Scrubber(Core& core, const DataDirectory& directory)
    : core_(core), directory_(directory) {}

Scrubber::~Scrubber() { Stop(); }

void Scrubber::Attach() {
  HF_CHECK(scrub_ == nullptr);
  scrub_ = directory_.tier()->live_tier().NewScrub();
}

Status Scrubber::Start() {
  HF_CHECK(scrub_ != nullptr);
  static constexpr std::chrono::seconds kPause{1};
  const auto is_ahead = [this] {
    const MutexLock lock(reading_);
    return scrub_->is_ahead();
  };
  const auto step = [this, is_ahead] {
    const uint64_t bytes_before = bytes();
    const bool was_ahead = is_ahead();
    Step();
    const bool rests = !was_ahead && bytes() == bytes_before && core_.idle_detector().is_idle();
    return rests ? IdleDetector::kIdlePause : kPause;
  };
  const auto save_order = [this] {
    const MutexLock lock(reading_);
    scrub_->SaveOrder();
  };
  return thread_.TryStart(
      {.name = "cold-scrub", .step = step, .first_pause = kPause, .at_end = save_order});
}

void Scrubber::Step() {
  auto bytes = static_cast<uint64_t>(core_.config().Integer("cold-scrub-rate"));
  if (bytes == 0) return;
  const MutexLock lock(reading_);
  ListCheckpoints();
  if (!core_.config().IsSet("cold-scrub-rate")) bytes = std::max(bytes, scrub_->WeeklyStepBytes());
  scrub_->Step(bytes);
  ReportCheckpoints();
}

void Scrubber::Cancel() {
  if (scrub_ != nullptr) scrub_->Cancel();
  thread_.RequestStop();
}

void Scrubber::Stop() {
  Cancel();
  thread_.Stop();
}

Status Scrubber::RunPass() {
  const MutexLock lock(reading_);
  ListCheckpoints();
  Status read = scrub_->RunPass();
  ReportCheckpoints();
  return read;
}

void Scrubber::ListCheckpoints() {
  std::vector<std::string> paths;
  for (const aof::CheckpointEntry& checkpoint : directory_.catalog()->manifest().checkpoints)
    paths.push_back(aof::JoinPath(directory_.LogDirectory(), checkpoint.name));
  scrub_->SetCheckpoints(std::move(paths));
}

// A start needs only the newest checkpoint, and a snapshot replaces that.
void Scrubber::ReportCheckpoints() {
  for (const auto& [path, error] : scrub_->TakeCheckpointDamage()) {
    const std::vector<aof::CheckpointEntry> kept = directory_.catalog()->manifest().checkpoints;
    const bool is_newest = !kept.empty() && path.ends_with('/' + kept.back().name);
    core_.Report(LogLevel::kWarning, fmt::format("A checkpoint is damaged, and {}: {}",
                                                 is_newest ? "a new snapshot replaces it"
                                                           : "is of no use for a restore",
                                                 error.message));
    if (is_newest) found_damaged_checkpoint_.store(true);
  }
}

uint64_t Scrubber::bytes() const { return scrub_->bytes(); }
uint64_t Scrubber::passes() const { return scrub_->passes(); }

}  // namespace holdfast
