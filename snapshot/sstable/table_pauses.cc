#include "snapshot/sstable/table_pauses.h"

#include <algorithm>
#include <utility>

#include "engine/support/file_name.h"
#include "snapshot/env/refusing_disk.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {
namespace {

// A read error may pass, so the first two of them cause hardly any pause.
constexpr std::chrono::seconds kLeastPauseAfterDamage{30};
constexpr std::chrono::seconds kLongestTablePause{3600};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> TablePauses::Enforce(
    std::shared_ptr<const TablePauses> pauses, const std::shared_ptr<rocksdb::FileSystem>& disk) {
  return std::make_shared<RefusingDisk>(disk, [pauses = std::move(pauses)] {
    if (!pauses->RefusesThisThread()) return rocksdb::IOStatus::OK();
    return rocksdb::IOStatus::IOError("the compaction waits for the repair of a table");
  });
}

void TablePauses::OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  if (job.compaction_reason == rocksdb::CompactionReason::kManualCompaction) return;
  const MutexLock lock(mutex_);
  for (const std::string& path : job.input_files) {
    const auto found = pauses_.find(FileNameOf(path));
    if (found != pauses_.end() && Clock::now() < found->second.until)
      refused_.insert(std::this_thread::get_id());
  }
}

void TablePauses::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  const MutexLock lock(mutex_);
  if (refused_.erase(std::this_thread::get_id()) != 0 || job.status.ok()) return;
  const std::vector<std::string> named = TablesNamedIn(job.status.ToString());
  for (const std::string& path : job.input_files) {
    const std::string name = FileNameOf(path);
    if (std::ranges::find(named, name) == named.end()) continue;
    Pause& pause = pauses_[name];
    if (job.status.IsCorruption()) pause.next = std::max(pause.next, kLeastPauseAfterDamage);
    pause.until = Clock::now() + pause.next;
    pause.next = std::min(2 * pause.next + std::chrono::seconds(1), kLongestTablePause);
  }
}

void TablePauses::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& table) {
  End(FileNameOf(table.file_path));
}

void TablePauses::End(const std::string& name) {
  const MutexLock lock(mutex_);
  pauses_.erase(name);
}

bool TablePauses::RefusesThisThread() const {
  const MutexLock lock(mutex_);
  return refused_.contains(std::this_thread::get_id());
}

}  // namespace holdfast::snapshot
