#include "snapshot/rows/spill_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "snapshot/compression/row_table.h"
#include "snapshot/format/column_families.h"
#include "snapshot/rows/row_database.h"
#include "snapshot/rows/spill_merge.h"

namespace holdfast::snapshot {
namespace {

// The backlog is measured in full generations. It stays near 1 while the flushes keep up.
constexpr double kHurriedBacklog = 1.05;
constexpr double kSlowedBacklog = 1.3;
constexpr double kFullBacklog = 2;
constexpr std::chrono::microseconds kDelayPerBacklog{8000};
// Each generation takes two file descriptors and a lookup of every read.
constexpr size_t kMostGenerations = 4;
constexpr std::chrono::milliseconds kFlushRetryPause{500};
constexpr std::chrono::milliseconds kBacklogPoll{2};
constexpr std::chrono::milliseconds kRetiredPoll{20};
constexpr size_t kRowsPerProgress = 256;

std::unexpected<Error> LogIsClosing() {
  return MakeError(ErrorCode::kUnavailable, "the store is closing");
}

}  // namespace

SpillLog::SpillLog(RowDatabase& database, const LiveTierOptions& options)
    : database_(database),
      idle_time_(options.spill_idle_time),
      sizes_(options.memory_limit),
      probes_(database, options),
      thread_(NewThread([this] { Loop(); })) {}

SpillLog::~SpillLog() {
  {
    const MutexLock lock(mutex_);
    stop_.store(true);
  }
  wake_.NotifyAll();
  flushed_.NotifyAll();
  thread_.join();
}

std::shared_ptr<const SpillView> SpillLog::View() const {
  if (empty_.load(std::memory_order_acquire)) return nullptr;
  const MutexLock lock(mutex_);
  return view_;
}

void SpillLog::SetEntries(std::vector<SpillView::Entry> entries) {
  empty_.store(entries.empty(), std::memory_order_release);
  view_ = std::make_shared<const SpillView>(SpillView{std::move(entries)});
}

double SpillLog::Backlog() const {
  double backlog = 0;
  double unwritten = 1 - progress_.load(std::memory_order_relaxed);
  for (const SpillView::Entry& entry : view_->entries)
    backlog += std::exchange(unwritten, 1) * sizes_.FillOf(*entry.generation);
  return backlog;
}

Status SpillLog::AwaitRoom() {
  const MutexLock lock(mutex_);
  const uint64_t next_attempt = attempts_begun_ + 1;
  while (view_->entries.size() >= kMostGenerations || Backlog() >= kFullBacklog) {
    if (stop_.load()) return LogIsClosing();
    if (!last_attempt_ && attempts_ended_ >= next_attempt) return last_attempt_;
    if (std::exchange(attempts_wanted_, std::max(attempts_wanted_, next_attempt)) < next_attempt)
      wake_.NotifyOne();
    flushed_.WaitUntil(mutex_, Steady::now() + kBacklogPoll);
  }
  return {};
}

void SpillLog::Pace() {
  const MutexLock lock(mutex_);
  const double excess = Backlog() - kSlowedBacklog;
  if (excess <= 0 || !last_attempt_) return;
  const auto delay = std::chrono::duration_cast<Steady::duration>(excess * kDelayPerBacklog);
  flushed_.WaitUntil(mutex_, Steady::now() + delay);
}

Status SpillLog::Append(const KeyBatch& rows, bool urgent,
                        const std::function<Status()>& before_rows, ProbeTally& tally) {
  const MutexLock appending(append_mutex_);
  const auto open_probes = probes_.AnswerFromLog(View().get(), rows, tally);
  if (!open_probes) {
    database_.errors->Note(open_probes.error());
    return std::unexpected(open_probes.error());
  }
  if (open_ != nullptr && !open_->HasRoomFor(rows.changes().size())) Seal();
  if (open_ == nullptr) HF_TRY_STATUS(OpenGeneration(rows.changes().size()));
  Status written = open_->Write(rows, *open_probes);
  if (written) written = before_rows();
  if (!written) {
    Seal();  // The file ends with bytes that the index does not have.
    return written;
  }
  {
    const MutexLock lock(mutex_);
    // A generation joins the view with its first rows, so a failed landing leaves nothing behind.
    if (open_->segments() == 0) {
      std::vector<SpillView::Entry> entries = view_->entries;
      entries.push_back({.number = next_number_++, .generation = open_});
      SetEntries(std::move(entries));
      wake_.NotifyOne();
    }
    if (urgent) urgent_end_ = next_number_;
    appended_at_ = Steady::now();
  }
  open_->Publish();
  if (sizes_.FillOf(*open_) >= 1) Seal();
  return {};
}

Status SpillLog::OpenGeneration(size_t rows) {
  uint64_t free_bytes = UINT64_MAX;
  database_.env->GetFreeSpace(database_.directory, &free_bytes).PermitUncheckedError();
  sizes_.SetFreeSpace(free_bytes);
  open_ = HF_TRY(SpillGeneration::Create(
      *database_.env->GetFileSystem(),
      fmt::format("{}/spill-{}", database_.directory, database_.next_file.fetch_add(1)),
      std::max(rows, sizes_.NextCapacity())));
  return {};
}

uint64_t SpillLog::Seal() {
  if (open_ == nullptr) return next_number_;
  sizes_.NoteSealed(*open_);
  open_.reset();
  const MutexLock lock(mutex_);
  sealed_end_ = next_number_;
  wake_.NotifyOne();
  return next_number_;
}

Status SpillLog::AnswerProbes() {
  const std::shared_ptr<const SpillView> view = View();
  if (view == nullptr) return {};
  for (const SpillView::Entry& entry : view->entries) HF_TRY_STATUS(probes_.AnswerOpen(entry));
  return {};
}

Status SpillLog::Flush() {
  uint64_t end = 0;
  {
    const MutexLock appending(append_mutex_);
    end = Seal();
  }
  return AwaitFlushed(end);
}

void SpillLog::Freeze() {
  const MutexLock appending(append_mutex_);
  const uint64_t end = Seal();
  const MutexLock lock(mutex_);
  HF_CHECK(frozen_from_ == kNotFrozen);
  frozen_from_ = end;
}

void SpillLog::Thaw() {
  const MutexLock lock(mutex_);
  HF_CHECK(frozen_from_ != kNotFrozen);
  frozen_from_ = kNotFrozen;
  wake_.NotifyOne();
}

Status SpillLog::FlushUnfrozen() {
  uint64_t end = 0;
  {
    const MutexLock lock(mutex_);
    end = frozen_from_;
  }
  return end == kNotFrozen ? Flush() : AwaitFlushed(end);
}

// An earlier failure does not count, because the disk may work again.
Status SpillLog::AwaitFlushed(uint64_t end) {
  const MutexLock lock(mutex_);
  const uint64_t next_attempt = attempts_begun_ + 1;
  attempts_wanted_ = std::max(attempts_wanted_, next_attempt);
  wake_.NotifyOne();
  while (!view_->entries.empty() && view_->entries.front().number < end) {
    if (stop_.load()) return LogIsClosing();
    if (!last_attempt_ && attempts_ended_ >= next_attempt) return last_attempt_;
    flushed_.Wait(mutex_);
  }
  return {};
}

void SpillLog::DropSpace(SpaceId space) {
  const MutexLock appending(append_mutex_);
  if (open_ != nullptr && open_->HasSpace(space)) Seal();
  const MutexLock no_ingestion(ingest_mutex_);
  const MutexLock lock(mutex_);
  std::vector<SpillView::Entry> entries = view_->entries;
  for (SpillView::Entry& entry : entries) {
    if (!entry.Hides(space) && entry.generation->HasSpace(space)) entry.dropped.push_back(space);
  }
  SetEntries(std::move(entries));
  retry_at_ = {};  // A flush that found the disk full may have nothing left to write.
  wake_.NotifyOne();
}

Result<std::vector<SpillLog::Unreadable>> SpillLog::FindUnreadable() const {
  std::vector<Unreadable> found;
  const std::shared_ptr<const SpillView> view = View();
  if (view == nullptr) return found;
  for (const SpillView::Entry& entry : view->entries) {
    for (const size_t index : HF_TRY(entry.generation->FindDamaged())) {
      const auto [space, order] = entry.generation->record(index).position();
      if (!entry.Hides(space))
        found.push_back({.entry = entry, .index = index, .space = space, .order = order});
    }
  }
  return found;
}

bool SpillLog::IsNewest(const Unreadable& record) const {
  const std::shared_ptr<const SpillView> view = View();
  if (view == nullptr) return false;
  for (const SpillView::Entry& entry : std::views::reverse(view->entries)) {
    if (const auto index = entry.generation->NewestAt(record.space, record.order))
      return entry.number == record.entry.number && *index == record.index;
  }
  return false;
}

void SpillLog::GiveUp(const Unreadable& record) {
  HF_CHECK(record.entry.generation->record(record.index).space == record.space);
  record.entry.generation->GiveUp(record.index);
  const MutexLock lock(mutex_);
  retry_at_ = {};
  wake_.NotifyOne();
}

SpillLogFigures SpillLog::Figures() const {
  const MutexLock lock(mutex_);
  SpillLogFigures figures{.flushes = flushes_, .failed_flushes = attempts_ended_ - flushes_};
  size_t capacity = 0;
  for (const SpillView::Entry& entry : view_->entries) {
    figures.rows += entry.generation->rows();
    figures.disk_bytes += entry.generation->bytes();
    capacity += entry.generation->capacity();
  }
  // A busy log alternates between one and two generations, too quickly for the budget to follow.
  if (capacity > 0) capacity = std::max(capacity, 2 * view_->entries.back().generation->capacity());
  figures.memory_bytes = capacity * SpillGeneration::kIndexBytesPerRow;
  return figures;
}

void SpillLog::Loop() {
  NameThisThread("cold-flush");
  while (!stop_.load()) {
    std::optional<SpillView::Entry> entry = NextToFlush();
    const int64_t before_ns = ThreadCpuNs();
    const std::optional<Status> flushed = entry ? std::optional(FlushOne(*entry)) : std::nullopt;
    entry.reset();
    std::erase_if(retired_, [](const auto& generation) { return generation.use_count() == 1; });
    database_.cpu_ns.fetch_add(ThreadCpuNs() - before_ns);
    if (flushed) {
      NoteOutcome(*flushed);
    } else {
      SealIfIdle();
    }
  }
}

// Returns nothing after a wait, so that the caller can do its other work.
std::optional<SpillView::Entry> SpillLog::NextToFlush() {
  const MutexLock lock(mutex_);
  const std::vector<SpillView::Entry>& entries = view_->entries;
  Steady::time_point until = Steady::time_point::max();
  if (!entries.empty() && entries.front().number < std::min(sealed_end_, frozen_from_)) {
    if (attempts_begun_ < attempts_wanted_ || Steady::now() >= retry_at_) {
      ++attempts_begun_;
      return entries.front();
    }
    until = retry_at_;
  } else if (!entries.empty() && entries.back().number >= sealed_end_) {
    until = appended_at_ + idle_time_;
  }
  if (!retired_.empty()) until = std::min(until, Steady::now() + kRetiredPoll);
  if (stop_.load()) return std::nullopt;
  if (until == Steady::time_point::max()) {
    wake_.Wait(mutex_);
  } else {
    wake_.WaitUntil(mutex_, until);
  }
  return std::nullopt;
}

void SpillLog::SealIfIdle() {
  const auto is_idle = [this] {
    const MutexLock lock(mutex_);
    return Steady::now() >= appended_at_ + idle_time_;
  };
  if (!is_idle()) return;
  const MutexLock appending(append_mutex_);
  if (is_idle()) Seal();
}

Status SpillLog::FlushOne(const SpillView::Entry& entry) {
  HF_TRY_STATUS(probes_.AnswerOpen(entry));
  bool urgent = false;
  {
    const MutexLock lock(mutex_);
    urgent = entry.number < urgent_end_;
  }
  const std::string path = database_.NewLandingPath();
  Result<bool> has_rows = false;
  if (urgent) {
    has_rows = WriteTable(entry, path);
  } else {
    background_.Run([&] {
      const int64_t before_ns = ThreadCpuNs();
      has_rows = WriteTable(entry, path);
      database_.cpu_ns.fetch_add(ThreadCpuNs() - before_ns);
    });
  }
  Status flushed = has_rows ? Ingest(entry, *has_rows ? &path : nullptr)
                            : Status(std::unexpected(has_rows.error()));
  database_.env->DeleteFile(path).PermitUncheckedError();
  progress_.store(0, std::memory_order_relaxed);
  return flushed;
}

// Returns false if all rows were dropped, in which case there is no file.
Result<bool> SpillLog::WriteTable(const SpillView::Entry& entry, const std::string& path) {
  SpillMerge merge;
  merge.Add(entry, 0, entry.generation->segments());
  merge.Seek(0, 0);
  HF_TRY_STATUS(merge.status());
  if (!merge.Valid()) return false;
  RowTableWriter table(database_, *database_.row_compression, *database_.codec, path);
  HF_TRY_STATUS(table.Open());
  const auto all_rows = static_cast<double>(entry.generation->rows());
  for (size_t written = 0; merge.Valid(); merge.Next()) {
    if (written++ % kRowsPerProgress == 0) {
      if (stop_.load()) return LogIsClosing();
      progress_.store(static_cast<double>(merge.passed()) / all_rows, std::memory_order_relaxed);
      const MutexLock lock(mutex_);
      table.SetHurried(entry.number < urgent_end_ && Backlog() > kHurriedBacklog);
    }
    const SpilledRow& row = merge.row();
    HF_TRY_STATUS(row.erased ? table.Erase(row.place) : table.Put(row.place, row.row));
  }
  HF_TRY_STATUS(merge.status());
  HF_TRY_STATUS(table.Finish());
  return true;
}

// If one of its spaces was dropped meanwhile, the generation stays and is written again.
Status SpillLog::Ingest(const SpillView::Entry& entry, const std::string* table) {
  const MutexLock ingesting(ingest_mutex_);
  std::shared_ptr<const SpillView> view = View();
  HF_CHECK(view != nullptr && view->entries.front().number == entry.number);
  if (view->entries.front().dropped != entry.dropped) return {};
  view.reset();
  if (table != nullptr)
    HF_TRY_STATUS(database_.Ingest({FileToIngest(database_.family(kRows), *table)}));
  retired_.push_back(entry.generation);
  const MutexLock lock(mutex_);
  SetEntries({view_->entries.begin() + 1, view_->entries.end()});
  progress_.store(0, std::memory_order_relaxed);
  return {};
}

void SpillLog::NoteOutcome(const Status& flushed) {
  if (!flushed) database_.errors->Note(flushed.error());
  const MutexLock lock(mutex_);
  ++attempts_ended_;
  if (flushed) ++flushes_;
  last_attempt_ = flushed;
  retry_at_ = flushed ? Steady::time_point() : Steady::now() + kFlushRetryPause;
  flushed_.NotifyAll();
}

}  // namespace holdfast::snapshot
