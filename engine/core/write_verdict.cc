#include "engine/core/write_verdict.h"

namespace holdfast {
namespace {

constexpr std::string_view kSnapshotsFailText =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). "
    "Please check the Redis logs for details about the RDB error.";
constexpr std::string_view kLacksReplicasText = "NOREPLICAS Not enough good replicas to write.";
constexpr std::string_view kReadOnlyText = "READONLY You can't write against a read only replica.";
constexpr std::string_view kDiskFullText =
    "MAXDISK the data takes more disk space than 'max-disk' allows; commands that may add data are "
    "refused, but deletions are allowed";

}  // namespace

// Redis's order, in which the disk's error comes first.
std::string_view WriteVerdict::Refusal(const Effects& command) const {
  const uint8_t reasons = reasons_.load(std::memory_order_relaxed);
  const bool hopeless = (reasons & kSnapshotsFail) != 0;
  const bool crowded = (reasons & kSnapshotsLackRoom) != 0;
  if (command.writes && (hopeless || (crowded && !command.frees))) return kSnapshotsFailText;
  if (command.writes && (reasons & kLacksReplicas) != 0) return kLacksReplicasText;
  if (command.writes && (reasons & kReadOnlyReplica) != 0) return kReadOnlyText;
  if (command.grows && (reasons & kNoRoom) != 0) return kDiskFullText;
  return {};
}

void WriteVerdict::Set(Reason reason, bool holds) {
  if (holds) {
    reasons_.fetch_or(reason);
  } else {
    reasons_.fetch_and(static_cast<uint8_t>(~reason));
  }
}

}  // namespace holdfast
