// The replication stream that this store sends to its replicas, and its backlog.
//
// Each execution appends its changes while it holds its locks, as it does to the log, so the stream
// is a serial order of all changes. The stream is a buffer of its own because it also has PING,
// PUBLISH and REPLCONF, and because it exists when the log is off. It keeps the last
// `repl-backlog-size` bytes, and whatever a reader has not read yet. A reader that falls behind by
// more than the hard limit of `client-output-buffer-limit replica` is cut off, so an append never
// waits for a replica.
//
// A primary and all its replicas share one history, in which an ID and an offset identify the data.
// A store that follows a primary therefore keeps that primary's bytes, and none of its own changes.
// A promotion takes a new ID, and accepts the previous one up to the offset at which it ended.
//
// Core owns the feed, and any thread may call it. No other lock is taken under its mutex.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/replication.h"
#include "engine/config/config.h"
#include "engine/core/data_set_id.h"
#include "engine/core/log_handle.h"
#include "engine/core/primary_position.h"
#include "engine/core/stream_names.h"
#include "engine/mail/wake_signal.h"
#include "engine/support/mutex.h"
#include "holdfast/memory.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

namespace holdfast {

namespace aof {
class LogBatch;
}

// What a replica must understand beyond Redis 7.0. Such a server would drop an unknown command and
// its whole transaction, while it goes on reporting a healthy link.
enum StreamFeature : uint8_t {
  kFieldExpiry = 1,
  kDistantFieldTimes = 2,
  kAllFieldFeatures = 3,
  kOriginalNames = 4,  // It knows a renamed command by its original name too.
  kModuleTypes = 8,    // It has JSON documents and Bloom filters.
  kOwnTypes = 16,      // It has the forms of those types that only Holdfast has.
};
// Returns the features that a logged command needs.
uint8_t FeaturesOfCommand(std::span<const std::string_view> args);

// A run of commands in RESP, or a piece of one.
struct FeedPart {
  static constexpr int kAnyDatabase = -1;

  std::string_view bytes;
  int database = kAnyDatabase;  // The bytes need this database to be selected.
  int database_after = kAnyDatabase;
};

struct FeedGroup {
  std::span<const FeedPart> parts;
  uint64_t commands = 0;  // More than one are sent as a transaction.
  uint8_t features = 0;
  uint64_t log_position = 0;  // A replica must not get them before the log covers this.
};

class ChangeFeed {
 public:
  struct Piece {
    BlockRef bytes;  // It is empty if there was nothing to read.
    uint64_t log_position = 0;
    uint64_t unread_bytes = 0;
  };

  ChangeFeed(const config::Config& config, LogHandle& log, RandomSource& random);

  // These two are called before the store serves. `deliver` sends what has been appended.
  void AddName(std::string_view original, std::string_view configured) HF_EXCLUDES(mutex_);
  void set_deliver(std::function<void()> deliver) { deliver_ = std::move(deliver); }

  // ---- The store's own stream. These do nothing while it follows a primary.
  // The caller calls Deliver afterwards, when it has released its locks and flushed the log.
  void Append(const FeedGroup& group) HF_EXCLUDES(mutex_);
  void Deliver() const;
  // These two do nothing unless there is a reader.
  void AppendPing() HF_EXCLUDES(mutex_);
  void AppendAckRequest(bool wants_sync) HF_EXCLUDES(mutex_);
  // Its ID is empty if there is no such stream.
  PrimaryPosition OwnPosition() const HF_EXCLUDES(mutex_);

  // ---- The history
  // The IDs that this store chooses name this data set. If it is empty, the first of them begins a
  // new one.
  std::string data_set() const HF_EXCLUDES(mutex_);
  void set_data_set(std::string data_set) HF_EXCLUDES(mutex_);
  // The next stream begins after this offset. There is none at present.
  void SkipTo(uint64_t offset) HF_EXCLUDES(mutex_);
  // Ends the store's own stream, and returns its position. A primary may continue it.
  PrimaryPosition Demote() HF_EXCLUDES(mutex_);
  // The data has this position in a primary's stream, which may be void. If the backlog ends at
  // that offset, the caller vouches that the stream continues it.
  void Follow(const PrimaryPosition& position) HF_EXCLUDES(mutex_);
  bool follows() const HF_EXCLUDES(mutex_);
  // Appends the primary's bytes, which have been applied as the commands of `batch`.
  void Relay(std::string_view bytes, const aof::LogBatch& batch, uint64_t log_position)
      HF_EXCLUDES(mutex_);
  // Continues the primary's stream as the store's own, before any client may write.
  void Promote() HF_EXCLUDES(mutex_);
  // Cuts off all readers, frees the backlog and ends the history. The next stream has another ID.
  void Reset(std::string_view reason) HF_EXCLUDES(mutex_);

  // ---- Readers
  // Places the reader at the position of the data, and returns that. It starts the store's own
  // stream if necessary. The caller holds the gate and the script lock, so no execution is half
  // recorded. `features` are those that the reader has, and `applied` is the store's position in
  // its primary's stream.
  PrimaryPosition Attach(uint64_t reader, uint8_t features, const PrimaryPosition& applied = {})
      HF_EXCLUDES(mutex_);
  // Places the reader inside the backlog, and returns the stream's ID. The result is empty if the
  // reader cannot continue from there.
  std::string Resume(uint64_t reader, uint8_t features, const commands::ResumeRequest& request)
      HF_EXCLUDES(mutex_);
  void Detach(uint64_t reader) HF_EXCLUDES(mutex_);
  // Returns up to `most_bytes` without waiting. The error says why the reader was cut off.
  Result<Piece> Read(uint64_t reader, size_t most_bytes) HF_EXCLUDES(mutex_);
  // Waits for at most `wait` until the reader is woken, unless it has something to read.
  void Await(uint64_t reader, std::chrono::milliseconds wait) HF_EXCLUDES(mutex_);
  void WakeReaders() HF_EXCLUDES(mutex_);

  std::optional<uint64_t> ChangesEnd() const HF_EXCLUDES(mutex_);
  commands::BacklogFigures Figures() const HF_EXCLUDES(mutex_);
  // It is notified when a replica acknowledges data, and when REPLICAOF has taken effect.
  mail::WakeSignal& progress() { return progress_; }

 private:
  static constexpr size_t kChunkBytes = 16 << 10;
  struct Reader {
    uint64_t offset = 0;
    uint8_t features = 0;
    std::string cut_reason = {};  // It is empty unless the reader has been cut off.
    bool woken = false;
  };

  void Put(std::string_view bytes) HF_REQUIRES(mutex_);
  void PutParts(const FeedGroup& group) HF_REQUIRES(mutex_);
  void Select(int database) HF_REQUIRES(mutex_);
  void RequireFeatures(uint8_t features, uint64_t offset) HF_REQUIRES(mutex_);
  void Trim() HF_REQUIRES(mutex_);
  void Wake() HF_REQUIRES(mutex_);
  void CutOffReaders(std::string_view reason) HF_REQUIRES(mutex_);
  std::string ChooseId() HF_REQUIRES(mutex_);
  void ChangeId(std::string id) HF_REQUIRES(mutex_);
  void EndHistory(std::string_view reason) HF_REQUIRES(mutex_);
  bool IsOwn() const HF_REQUIRES(mutex_) { return active_ && !follows_; }
  PrimaryPosition PositionOfOwnEnd() const HF_REQUIRES(mutex_);
  uint64_t UnreadBytes(const Reader& reader) const HF_REQUIRES(mutex_);

  const config::Config& config_;
  LogHandle& log_;
  RandomSource& random_;
  mail::WakeSignal progress_;
  std::function<void()> deliver_;

  mutable Mutex mutex_;
  CondVar woken_;
  StreamNames names_ HF_GUARDED_BY(mutex_);
  bool follows_ HF_GUARDED_BY(mutex_) = false;
  bool active_ HF_GUARDED_BY(mutex_) = false;
  std::string data_set_ HF_GUARDED_BY(mutex_);
  std::string id_ HF_GUARDED_BY(mutex_);
  std::string previous_id_ HF_GUARDED_BY(mutex_);
  uint64_t previous_end_ HF_GUARDED_BY(mutex_) = 0;
  std::deque<std::string> chunks_ HF_GUARDED_BY(mutex_);  // All but the last one are full.
  uint64_t begin_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t changes_end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t ack_request_end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t sync_request_end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t log_position_ HF_GUARDED_BY(mutex_) = 0;
  int database_ HF_GUARDED_BY(mutex_) = FeedPart::kAnyDatabase;
  // For each feature, this is an offset within the newest group that needs it.
  std::map<uint8_t, uint64_t> last_needed_ HF_GUARDED_BY(mutex_);
  std::map<uint64_t, Reader> readers_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
