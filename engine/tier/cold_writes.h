// The queue of cold writes (R5) and the thread that lands them: spilled values, images for a
// snapshot, deletes of tombstones. What was queued is gathered for a moment, lands in one piece
// with no lock held, and is then reported item by item, in its order.
//
// A landing that fails is tried again until it succeeds: nothing is forgotten, and nothing more is
// taken meanwhile (HasRoom), so that memory stays full and writers are held back at its limit. It
// goes on by itself once the disk does.
//
// A collection with many changed pages lands in batches, its row last (long_landing.cc). What
// is queued for other shards meanwhile lands in between; its own shards' items keep their order.
//
// The queue's memory counts in the budget, as used and as leaving: it goes as soon as it has
// landed. Long values are not copied; they count as long as somebody else counts them.
//
// HasRoom and Queue: any thread, under the shard's lock; short, without a call of the disk. The
// rest: any thread without locks; what may wait says so. Start and Stop: the owner.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "engine/tier/cold_batch.h"
#include "engine/tier/cold_rows.h"
#include "engine/tier/compaction_waits.h"
#include "eviction/memory_budget.h"
#include "holdfast/logger.h"

namespace holdfast {

// The tag of a probe whose answer, that the key did not exist, needs only the key's shard.
uint32_t ProbeTagOfShard(uint16_t shard);

struct ColdWritesParts {
  ColdRows* rows = nullptr;
  eviction::MemoryBudget* budget = nullptr;
  // The answers to probes that came without a write; and what landed. A few dozen of one shard at
  // a time. Called without locks, by the landing thread.
  std::function<void(std::span<const keyspace::ColdProbed>)> probed;
  std::function<void(std::span<const keyspace::ColdLanded>)> landed;
  std::function<void(const Error&)> damaged;  // a read met damage; may be called so as well
  Logger* logger = nullptr;                   // may be null
  // Whether the store is still loading its data; may be null.
  std::function<bool()> loading = nullptr;
  // It is called between the reports of a landing, and sleeps if the tier is behind. It may be
  // null.
  std::function<void()> pace = nullptr;
  // A batch is gathered for so long, unless there is much of it or somebody is in a hurry.
  std::chrono::milliseconds gather{50};
  std::chrono::milliseconds first_retry{50};
  // What cannot be read for so long never will be: a sector is broken.
  std::chrono::milliseconds patience{20'000};
  std::chrono::milliseconds compaction_wait_step{10};  // See CompactionWaits.
};

struct ColdWritesFigures {
  uint64_t queued_items = 0;  // not landed yet
  uint64_t queued_bytes = 0;  // of memory for them, long values not counted
  uint64_t probed_items = 0;
  uint64_t landed_items = 0;
  uint64_t landed_bytes = 0;   // of keys and values, except for pieces of collections
  uint64_t spilled_bytes = 0;  // of memory that has become free because it landed
  int64_t cpu_ns = 0;          // of the landing thread
  uint64_t landings = 0;
  uint64_t failed_landings = 0;
  uint64_t waits_for_compaction = 0;
  uint64_t forgotten_spaces = 0;  // not dropped yet
  bool failing = false;           // the last try failed: `last_error`
  std::string last_error;
};

// What the row of an item says: of a value that the tier has, where that is.
snapshot::ColdHeader RowHeaderOf(const ColdBatch::Record& record);

// Reports the tier's answers to the probes of writes, a few dozen of one shard at a time.
void ReportProbeAnswers(std::span<const snapshot::ProbeAnswers> answers,
                        const std::function<void(std::span<const keyspace::ColdProbed>)>& report);

class ColdWrites {
 public:
  explicit ColdWrites(ColdWritesParts parts);
  ~ColdWrites() { Stop(); }
  ColdWrites(const ColdWrites&) = delete;
  ColdWrites& operator=(const ColdWrites&) = delete;

  void Start();
  // What has not landed is given up, unreported: it is still in memory, and in the log.
  void Stop();

  // ---- under the item's shard's lock
  bool HasRoom(const keyspace::ColdItem& item) const;
  // HasRoom said so, or it is an image of a snapshot's cut, which cannot wait.
  void Queue(keyspace::ColdItem item);
  // Removed from the tier once all that was queued for it has landed, and no hold that was there
  // before forbids it. Any lock may be held.
  void ForgetSpace(keyspace::SpaceId space);

  // ---- no lock held
  // Waits for what is queued no longer than a few milliseconds.
  void Hurry();
  // A disk that is short of space has room for a landing of only so many bytes.
  void BoundLandings(uint64_t bytes);
  // Until all that was queued before the call has landed and was reported. The error of a landing
  // that failed meanwhile (it is tried again all the same), kUnavailable if Stop came first.
  Status WaitUntilLanded();
  // R9: spaces that are forgotten from now on stay until LetSpacesGo; calls nest.
  void KeepSpaces();
  void LetSpacesGo();
  // True: whoever can choose when to queue more should wait a moment.
  bool Congested() const;
  // The last try to land failed; the next comes by itself.
  bool Failing() const { return failing_.load(std::memory_order_relaxed); }
  // Why the last landing that failed did, in the words of the disk.
  Error LastError() const;
  ColdWritesFigures Figures() const;

 private:
  // A few queues, so that threads that hold different shards' locks seldom meet. A shard's items
  // are all in one.
  static constexpr size_t kQueues = 8;
  struct alignas(64) ShardsQueue {
    std::mutex mutex;
    ColdBatch batch;
  };

  // A space that is to be dropped.
  struct Forgotten {
    keyspace::SpaceId space;
    uint64_t wait;  // once this is over nothing of it is queued any more
    bool emptied = false;
  };

  bool PlentyQueued() const;
  uint64_t ByteBound() const;
  uint64_t BlockBound() const;
  void Wake(std::atomic<bool>& why);
  void Loop();
  bool Gather();
  void TakeQueued();
  void NoteLanded();
  void EmptyForgotten();
  void DropForgotten(uint64_t landed);
  std::vector<keyspace::SpaceId> ForgottenSpaces() const;
  bool IsForgotten(keyspace::SpaceId space) const;
  std::vector<snapshot::ColdWrite> WritesTaken();
  bool LandTaken();
  bool LandAndReport();
  // ---- long_landing.cc
  void SetLongAside();
  bool LandLong();
  bool LandPieces(const ColdBatch::Record& record);
  bool LandOthers();
  bool Probe();
  Status ProbeOnce(std::span<const ColdBatch::Record* const> records, bool patient,
                   std::vector<keyspace::ColdProbed>& found);
  bool Retry(const std::function<Status(bool patient)>& step);
  Status LandOnce(const std::vector<snapshot::ColdWrite>& writes);
  Status AwaitCompaction();
  void ReportTaken();
  bool Pause(std::chrono::milliseconds time);
  void NoteFailure(const Error& error);
  void NoteSuccess();
  void Count(int64_t bytes);
  void Release(ColdBatch& batch);

  ColdWritesParts parts_;
  std::array<ShardsQueue, kQueues> queues_;
  std::array<ColdBatch, kQueues> taken_;  // the landing thread's, like the next four
  std::array<ColdBatch, kQueues> long_;   // taken, with a long collection: its queue waits
  // Of each queue: the last wait that was asked for before it was emptied, and before what has
  // landed of it was.
  std::array<uint64_t, kQueues> taken_waits_{};
  std::array<uint64_t, kQueues> landed_waits_{};
  CompactionWaits compaction_waits_{parts_.compaction_wait_step};

  std::atomic<uint64_t> bytes_{0};  // queued or taken
  std::atomic<uint64_t> block_bytes_{0};
  std::atomic<uint64_t> disk_bound_{UINT64_MAX};
  std::atomic<uint64_t> items_{0};
  std::atomic<uint64_t> spilled_bytes_{0};
  std::atomic<int64_t> cpu_ns_{0};
  std::atomic<bool> failing_{false};
  std::atomic<bool> closed_{true};
  // Why the landing thread should look: something is queued, much is, memory is short. Set once
  // until it has looked.
  std::atomic<bool> armed_{false};
  std::atomic<bool> plenty_{false};
  std::atomic<bool> hurried_{false};

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::condition_variable landed_;
  bool stop_ = false;
  uint64_t waits_wanted_ = 0;  // WaitUntilLanded
  uint64_t waits_done_ = 0;    // those up to here are over
  uint64_t failures_ = 0;
  uint64_t probed_items_ = 0;
  uint64_t landed_items_ = 0;
  uint64_t landed_bytes_ = 0;
  uint64_t landings_ = 0;
  uint64_t congestions_ = 0;
  Error last_error_{ErrorCode::kIoError, ""};
  int holds_ = 0;
  std::vector<Forgotten> forgotten_;
  std::vector<keyspace::SpaceId> held_;  // forgotten since the first hold
  std::thread thread_;
};

}  // namespace holdfast
