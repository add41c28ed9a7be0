#include "snapshot/compaction/free_space_check.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/env/refusing_disk.h"

namespace holdfast::snapshot {
namespace {

constexpr char kCompactionLacksSpace[] = "the compaction waits for free disk space";
constexpr std::chrono::seconds kFirstSpacePause{5};
constexpr std::chrono::seconds kLongestSpacePause{320};

uint64_t InputBytesOf(rocksdb::DB& database, const rocksdb::CompactionJobInfo& job) {
  uint64_t all = 0;
  for (const std::string& path : job.input_files) {
    if (uint64_t bytes = 0; database.GetEnv()->GetFileSize(path, &bytes).ok()) all += bytes;
  }
  return all;
}

}  // namespace

std::shared_ptr<rocksdb::FileSystem> FreeSpaceCheck::Enforce(
    std::shared_ptr<const FreeSpaceCheck> check, const std::shared_ptr<rocksdb::FileSystem>& disk) {
  HF_CHECK(check != nullptr);
  return std::make_shared<RefusingDisk>(disk, [check = std::move(check)] {
    return check->RefusesThisThread() ? rocksdb::IOStatus::NoSpace(kCompactionLacksSpace)
                                      : rocksdb::IOStatus::OK();
  });
}

void FreeSpaceCheck::OnCompactionBegin(rocksdb::DB* database,
                                       const rocksdb::CompactionJobInfo& job) {
  uint64_t free_bytes = 0;
  if (!IsActive() || !database->GetEnv()->GetFreeSpace(database->GetName(), &free_bytes).ok())
    return;
  const uint64_t input_bytes = InputBytesOf(*database, job);
  const MutexLock lock(mutex_);
  HF_CHECK(failed_at_.has_value());
  if (Clock::now() >= *failed_at_ + pause_ && free_bytes >= failed_input_bytes_ / 2)
    is_active_ = false;
  if (!is_active_) return;
  // The running compactions have written a part of their output already.
  uint64_t needed_bytes = input_bytes;
  for (const auto& [thread, bytes] : admitted_) needed_bytes += bytes / 2;
  if (free_bytes >= needed_bytes) {
    admitted_[std::this_thread::get_id()] = input_bytes;
  } else {
    refused_.insert(std::this_thread::get_id());
  }
}

void FreeSpaceCheck::OnCompactionCompleted(rocksdb::DB* database,
                                           const rocksdb::CompactionJobInfo& job) {
  {
    const MutexLock lock(mutex_);
    admitted_.erase(std::this_thread::get_id());
    if (refused_.erase(std::this_thread::get_id()) != 0 || !job.status.IsNoSpace()) return;
  }
  const uint64_t input_bytes = InputBytesOf(*database, job);
  const MutexLock lock(mutex_);
  failed_input_bytes_ = input_bytes;
}

void FreeSpaceCheck::OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) {
  if (!error->IsNoSpace() || error->ToString().contains(kCompactionLacksSpace)) return;
  const Clock::time_point now = Clock::now();
  const MutexLock lock(mutex_);
  // Failures while the check is active do not result from ending it too early.
  if (!failed_at_ || now - *failed_at_ > 2 * kLongestSpacePause) {
    pause_ = kFirstSpacePause;
  } else if (!is_active_) {
    pause_ = std::min(2 * pause_, kLongestSpacePause);
  }
  failed_at_ = now;
  is_active_ = true;
}

bool FreeSpaceCheck::IsActive() const {
  const MutexLock lock(mutex_);
  return is_active_;
}

bool FreeSpaceCheck::RefusesThisThread() const {
  const MutexLock lock(mutex_);
  return refused_.contains(std::this_thread::get_id());
}

}  // namespace holdfast::snapshot
