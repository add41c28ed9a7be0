// The spill log is the write buffer of the rows. A tier write appends its rows to a scratch file
// with an index in memory, so it costs one file write and no ingestion. The thread `cold-flush`
// turns each *generation* into one large table, in the order of the generations. Reads look here
// before they ask RocksDB, and a generation leaves the log only after its table has been ingested.
//
// A generation is sealed when it is full, after a second without a write, and on request. A flush
// that fails is tried again. If the log fills up meanwhile, writes fail with the flush's error.
//
// The tier's database owns it, and destroys it before RocksDB. Any thread may call it. It is
// private to snapshot/.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/env/low_priority.h"
#include "snapshot/format/key_batch.h"
#include "snapshot/format/live_tier_types.h"
#include "snapshot/rows/spill_probes.h"
#include "snapshot/rows/spill_sizes.h"
#include "snapshot/rows/spill_view.h"

namespace holdfast::snapshot {

class SpillLog {
 public:
  SpillLog(RowDatabase& database, const LiveTierOptions& options);
  ~SpillLog();
  SpillLog(const SpillLog&) = delete;
  SpillLog& operator=(const SpillLog&) = delete;

  // Returns null if the log is empty. It does not wait for the disk.
  std::shared_ptr<const SpillView> View() const;
  SpillSizes& sizes() { return sizes_; }

  // Waits until the log has room for another landing.
  Status AwaitRoom();
  // Sleeps for a time that grows with the backlog, so that writers slow down before they must stop.
  void Pace();
  // Writes the sorted rows, calls `before_rows`, and then makes the rows visible. After an error of
  // either step no row is visible. Writers may be waiting for the memory of `urgent` rows. The
  // caller passes the tally to Report after a success.
  Status Append(const KeyBatch& rows, bool urgent, const std::function<Status()>& before_rows,
                ProbeTally& tally);
  void Report(const ProbeTally& tally) const { probes_.Report(tally); }
  // Reports the answers to the probes of all rows that were appended before.
  Status AnswerProbes();

  // Waits until RocksDB has all rows that were appended before.
  Status Flush();
  // Rows that are appended after Freeze do not reach RocksDB before Thaw.
  void Freeze();
  void Thaw();
  // The same as Flush, but if the log is frozen it waits only for the rows from before that.
  Status FlushUnfrozen();
  // Hides the rows of the space. None of them reaches RocksDB after this call.
  void DropSpace(SpaceId space);

  // A record that does not match its checksum.
  struct Unreadable {
    SpillView::Entry entry;
    size_t index = 0;
    SpaceId space = 0;
    memtable::KeyOrder order = 0;
  };
  // Reads the whole log.
  Result<std::vector<Unreadable>> FindUnreadable() const;
  // Whether the record is still in the log, and no later one has its position. The caller holds the
  // ingestion lock.
  bool IsNewest(const Unreadable& record) const;
  // The log goes on without the record, so reads of its key find an older row.
  void GiveUp(const Unreadable& record);

  SpillLogFigures Figures() const;

 private:
  using Steady = std::chrono::steady_clock;
  static constexpr uint64_t kNotFrozen = UINT64_MAX;

  Status OpenGeneration(size_t rows) HF_REQUIRES(append_mutex_);
  // Returns the number of the next generation.
  uint64_t Seal() HF_REQUIRES(append_mutex_);
  void SetEntries(std::vector<SpillView::Entry> entries) HF_REQUIRES(mutex_);
  double Backlog() const HF_REQUIRES(mutex_);
  Status AwaitFlushed(uint64_t end);

  void Loop();
  std::optional<SpillView::Entry> NextToFlush();
  void SealIfIdle();
  Status FlushOne(const SpillView::Entry& entry);
  Result<bool> WriteTable(const SpillView::Entry& entry, const std::string& path);
  Status Ingest(const SpillView::Entry& entry, const std::string* table);
  void NoteOutcome(const Status& flushed);

  RowDatabase& database_;
  const std::chrono::milliseconds idle_time_;
  SpillSizes sizes_;
  SpillProbes probes_;

  // The mutexes are taken in the order of their declarations.
  Mutex append_mutex_;
  std::shared_ptr<SpillGeneration> open_ HF_GUARDED_BY(append_mutex_);  // It may be null.
  uint64_t next_number_ HF_GUARDED_BY(append_mutex_) = 0;
  Mutex ingest_mutex_;  // It keeps an ingestion apart from DropSpace.

  mutable Mutex mutex_;
  CondVar wake_;     // The flush thread waits for it.
  CondVar flushed_;  // It is notified after each attempt to flush.
  std::shared_ptr<const SpillView> view_ HF_GUARDED_BY(mutex_) = std::make_shared<SpillView>();
  uint64_t sealed_end_ HF_GUARDED_BY(mutex_) = 0;  // The generations before it are sealed.
  uint64_t frozen_from_ HF_GUARDED_BY(mutex_) = kNotFrozen;
  uint64_t urgent_end_ HF_GUARDED_BY(mutex_) = 0;  // Writers may wait for those before it.
  Steady::time_point appended_at_ HF_GUARDED_BY(mutex_);
  Steady::time_point retry_at_ HF_GUARDED_BY(mutex_);
  uint64_t attempts_begun_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t attempts_ended_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t attempts_wanted_ HF_GUARDED_BY(mutex_) = 0;  // Up to here, retries do not pause.
  uint64_t flushes_ HF_GUARDED_BY(mutex_) = 0;
  Status last_attempt_ HF_GUARDED_BY(mutex_);

  std::atomic<bool> empty_{true};
  std::atomic<bool> stop_{false};    // It is set under `mutex_`.
  std::atomic<double> progress_{0};  // This part of the oldest generation has been written.
  // The flush thread destroys generations, because removing a large file takes milliseconds.
  std::vector<std::shared_ptr<const SpillGeneration>> retired_;
  LowPriorityThread background_;
  std::thread thread_;
};

}  // namespace holdfast::snapshot
