#include "server/cluster/node/checkpoint_check.h"

#include <utility>

#include "aof/format/manifest.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/snapshot_sender.h"
#include "snapshot/checkpoint/checkpoint_reader.h"

namespace holdfast::cluster {
namespace {

// A receiver also repeats its first request if the answer is late.
constexpr int kSuspiciousAttempts = 4;
constexpr int64_t kVerificationPauseMs = 10'000;

}  // namespace

void CheckpointCheck::NoteRequest(NodeId from, const ChunkRequest& request) {
  const int64_t now_ms = parts_.clock->MonotonicMs();
  std::erase_if(fetchers_, [now_ms](const auto& entry) {
    return now_ms - entry.second.asked_ms >= SnapshotSender::kIdleMs;
  });
  Fetcher& fetcher = fetchers_[from];
  fetcher.asked_ms = now_ms;
  if (request.file != aof::kCheckpointFile) {
    fetcher.asked_for_files = true;
  } else if (request.offset == 0) {
    const bool same =
        std::exchange(fetcher.snapshot_index, request.snapshot_index) == request.snapshot_index;
    fetcher.attempts = same ? fetcher.attempts + 1 : 1;
    if (std::exchange(fetcher.asked_for_files, false) || fetcher.attempts == kSuspiciousAttempts)
      Request();
  }
}

std::string CheckpointCheck::damage() const {
  const MutexLock lock(mutex_);
  return damage_;
}

void CheckpointCheck::ForgetDamage() {
  const MutexLock lock(mutex_);
  damage_.clear();
}

// The path is empty if the node has no checkpoint yet. The metadata is not read, because it may be
// the damaged part.
Result<std::string> CheckpointCheck::NewestPath() const {
  const aof::Manifest manifest =
      HF_TRY(aof::ReadManifest(*parts_.file_system, ManifestPath(*parts_.config)));
  if (manifest.checkpoints.empty()) return std::string();
  return aof::JoinPath(ManifestDirectory(*parts_.config), manifest.checkpoints.back().name);
}

bool CheckpointCheck::RunIfDue(const std::function<bool()>& keep_going) {
  if (urgent_.exchange(false)) {
    Request();
    next_run_ms_ = INT64_MIN;
  }
  if ((!requested_.load() && damage().empty()) || parts_.clock->MonotonicMs() < next_run_ms_)
    return false;
  next_run_ms_ = parts_.clock->MonotonicMs() + kVerificationPauseMs;
  const Result<std::string> path = NewestPath();
  if (!path) {
    // Without its manifest, the node cannot send a snapshot. The next snapshot writes a new one.
    if (std::exchange(failed_before_, true)) {
      const MutexLock lock(mutex_);
      damage_ = path.error().message;
    }
    return false;
  }
  if (*path == corrupt_path_ && !damage().empty()) return false;
  const auto progress = [&keep_going](uint64_t, uint64_t) -> Status {
    if (keep_going()) return {};
    return MakeError(ErrorCode::kUnavailable, "the node is stopping");
  };
  const Status verified =
      path->empty() ? Status{} : snapshot::VerifyDataSet(*parts_.file_system, *path, progress);
  next_run_ms_ = parts_.clock->MonotonicMs() + kVerificationPauseMs;
  // A newer snapshot removes the files of this one.
  if (!verified && (!keep_going() || NewestPath().value_or("") != *path)) return false;
  // An error other than corruption may pass, so it counts only if it is repeated.
  const bool doubtful = !verified && verified.error().code != ErrorCode::kCorruption;
  if (!std::exchange(failed_before_, doubtful) && doubtful) return false;
  requested_.store(false);
  corrupt_path_.reset();
  if (!verified && verified.error().code == ErrorCode::kCorruption) corrupt_path_ = *path;
  const MutexLock lock(mutex_);
  damage_ = verified ? std::string() : verified.error().message;
  return verified.has_value() && !urgent_.load();
}

}  // namespace holdfast::cluster
