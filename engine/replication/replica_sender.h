// Sends the data to one replica: an RDB file unless the replica can resume, and then the
// replication stream.
//
// The replica stays a client of its I/O thread, which reads the acknowledgements. A thread that has
// made changes sends them itself if that needs no waiting. The sender's own thread does the rest.
// A further thread writes the RDB file, so that a slow disk cannot make the replica time out.
// ReplicaSet owns it, and any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <thread>

#include "engine/commands/replication.h"
#include "engine/replication/replica_output.h"
#include "engine/replication/waiting_stream.h"
#include "engine/support/mutex.h"
#include "holdfast/memory.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class StorePersistence;
class StreamHistory;
struct RdbImage;
struct RdbImageRequest;

// What all senders of a store share.
struct SenderTotals {
  StreamHistory& history;
  std::atomic<uint64_t> output_bytes{0};
  std::atomic<bool> closing{false};
  // A replica was refused at this time, because it lacked this StreamFeature.
  std::atomic<int64_t> refused_at_ms{-1};
  std::atomic<uint8_t> refused_feature{0};
  // This session's stream takes the most disk space, so it is the first to be given up.
  std::atomic<uint64_t> furthest_behind{0};
};

struct SenderPlan {
  uint64_t session_id = 0;
  commands::ReplicaOffer offer;  // Its address is filled in.
  bool acknowledges = false;     // It has sent PSYNC rather than SYNC.
  uint8_t features = 0;          // These are the bits of StreamFeature.
  bool valkey_format = false;
  int socket = -1;              // See ReplicaOutput, which takes it over.
  std::string resumed_id = {};  // If it is set, the feed has a reader for the replica already.
};

class ReplicaSender {
 public:
  // The error for a replica that lacks a StreamFeature which the data needs.
  static std::string_view RefusalFor(uint8_t feature);

  ReplicaSender(Core& core, StorePersistence& persistence, SenderTotals& totals, SenderPlan plan);
  // It waits for the thread, which ends when the client has gone or `totals.closing` is set.
  ~ReplicaSender();
  ReplicaSender(const ReplicaSender&) = delete;
  ReplicaSender& operator=(const ReplicaSender&) = delete;

  Status Start();
  // Sends new changes without waiting. Returns false if the sender's thread has to be woken.
  bool TrySend() HF_EXCLUDES(mutex_);
  void Acknowledge(uint64_t offset, uint64_t synced_offset);
  bool finished() const { return state_ == State::kFinished; }
  // Whether it has its data, and gets the stream.
  bool online() const { return state_ == State::kOnline; }
  bool Has(uint64_t offset, bool synced) const;
  commands::ReplicaFigures Figures() const;
  uint64_t spool_bytes() const { return stream_.disk_bytes(); }
  const SenderPlan& plan() const { return plan_; }

 private:
  enum class State : uint8_t { kPreparing, kSendingRdb, kOnline, kFinished };
  enum class Obstacle : uint8_t { kNone, kMoreToRead, kLog, kNoRoom };

  void Run();
  Status Serve();
  Status SendSnapshot();
  Result<RdbImage> WriteImage(RdbImageRequest request, Status& connection);
  Status SendFile(const RdbImage& image);
  Status SendStream() HF_EXCLUDES(mutex_);
  Result<Obstacle> SendPiece() HF_REQUIRES(mutex_);
  Status Check();
  Status CheckAndSpill();
  Status CheckStall(int64_t since_ms) const;
  bool IsFurthestBehind() const { return totals_.furthest_behind == plan_.session_id; }
  Status Send(std::string_view text) { return Send(BlockRef::CopyOf(text)); }
  Status Send(const BlockRef& block);
  Result<size_t> Write(const BlockRef& block, size_t start);

  Core& core_;
  StorePersistence& persistence_;
  SenderTotals& totals_;
  const SenderPlan plan_;
  std::atomic<State> state_{State::kPreparing};
  std::atomic<bool> has_acknowledged_{false};
  std::atomic<uint64_t> offset_{0};
  std::atomic<int64_t> synced_offset_{-1};
  std::atomic<int64_t> acknowledged_ms_{0};
  // Other threads use these two only under the mutex, and while the thread is idle.
  ReplicaOutput output_;
  WaitingStream stream_;
  Mutex mutex_;
  bool idle_ HF_GUARDED_BY(mutex_) = false;  // The thread waits for the next changes.
  BlockRef piece_ HF_GUARDED_BY(mutex_);     // It has been read from the feed, but not wholly sent.
  size_t piece_sent_bytes_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t piece_log_position_ HF_GUARDED_BY(mutex_) = 0;
  bool attached_;  // Only the thread uses it. The replica's place in the stream is final.
  std::thread thread_;
};

}  // namespace holdfast
