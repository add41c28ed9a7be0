#include "snapshot/rocks/background_errors.h"

#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

void BackgroundErrors::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                         rocksdb::Status* error) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction || error->IsNoSpace()) return;
  if (const Status failed = FromRocks(*error, "compacting cold rows"); !failed)
    Note(failed.error());
  *error = rocksdb::Status::OK();
}

void BackgroundErrors::Note(const Error& error) {
  const std::lock_guard lock(mutex_);
  if (error.code == ErrorCode::kCorruption && !damage_) damage_ = error;
}

std::optional<Error> BackgroundErrors::Damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

}  // namespace holdfast::snapshot
