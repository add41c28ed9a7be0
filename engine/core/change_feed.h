// The replication stream that this store sends to its replicas, and its backlog.
//
// Each execution appends its changes while it holds its locks, as it does to the log, so the stream
// is a serial order of all changes. The stream is a buffer of its own because it also has PING,
// PUBLISH and REPLCONF, and because it exists when the log is off. It keeps the last
// `repl-backlog-size` bytes, and whatever a reader has not read yet. A reader that falls behind by
// more than the hard limit of `client-output-buffer-limit replica` is cut off, so an append never
// waits for a replica.
//
// Core owns the feed, and any thread may call it. No other lock is taken under its mutex.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/replication.h"
#include "engine/config/config.h"
#include "engine/core/log_handle.h"
#include "engine/mail/wake_signal.h"
#include "engine/support/mutex.h"
#include "holdfast/memory.h"
#include "holdfast/random.h"
#include "holdfast/result.h"

namespace holdfast {

// What a replica must understand beyond Redis 7.0. Such a server would drop an unknown command and
// its whole transaction, while it goes on reporting a healthy link.
enum StreamFeature : uint8_t { kFieldExpiry = 1, kDistantFieldTimes = 2, kAllStreamFeatures = 3 };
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
  struct Start {
    std::string id;
    uint64_t offset = 0;  // The reader gets the bytes after this offset.
  };
  struct Piece {
    BlockRef bytes;  // It is empty if there was nothing to read.
    uint64_t log_position = 0;
    uint64_t unread_bytes = 0;
  };

  ChangeFeed(const config::Config& config, LogHandle& log, RandomSource& random);

  void Append(const FeedGroup& group) HF_EXCLUDES(mutex_);
  // These two do nothing unless there is a reader.
  void AppendPing() HF_EXCLUDES(mutex_);
  void AppendAckRequest() HF_EXCLUDES(mutex_);

  // Starts the feed if necessary, and places the reader at its end. The caller holds the gate and
  // the script lock, so no execution is half recorded. `features` are those that the reader has.
  Start Attach(uint64_t reader, uint8_t features) HF_EXCLUDES(mutex_);
  // Places the reader inside the backlog. Returns false if it cannot continue from there.
  bool Resume(uint64_t reader, uint8_t features, const commands::ResumeRequest& request)
      HF_EXCLUDES(mutex_);
  void Detach(uint64_t reader) HF_EXCLUDES(mutex_);
  // Waits for at most `wait` until there are bytes, and returns up to `most_bytes` of them. The
  // error says why the reader was cut off.
  Result<Piece> Read(uint64_t reader, size_t most_bytes, std::chrono::milliseconds wait)
      HF_EXCLUDES(mutex_);
  // Lets changes gather for a millisecond, unless a client waits for an acknowledgement.
  void Gather(uint64_t reader) HF_EXCLUDES(mutex_);
  // Cuts off all readers, frees the backlog and stops the feed. The next stream has another ID.
  void Reset(std::string_view reason) HF_EXCLUDES(mutex_);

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
  };

  void Put(std::string_view bytes) HF_REQUIRES(mutex_);
  void Select(int database) HF_REQUIRES(mutex_);
  void RequireFeatures(uint8_t features) HF_REQUIRES(mutex_);
  void Trim() HF_REQUIRES(mutex_);
  void WakeReaders() HF_REQUIRES(mutex_);

  const config::Config& config_;
  LogHandle& log_;
  RandomSource& random_;
  mail::WakeSignal progress_;

  mutable Mutex mutex_;
  CondVar grown_;
  CondVar ack_requested_;
  bool active_ HF_GUARDED_BY(mutex_) = false;
  std::string id_ HF_GUARDED_BY(mutex_);
  std::deque<std::string> chunks_ HF_GUARDED_BY(mutex_);  // All but the last one are full.
  uint64_t begin_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t changes_end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t ack_request_end_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t log_position_ HF_GUARDED_BY(mutex_) = 0;
  int database_ HF_GUARDED_BY(mutex_) = FeedPart::kAnyDatabase;
  // For each feature, this is the offset at which the newest group that needs it begins.
  std::map<uint8_t, uint64_t> last_needed_ HF_GUARDED_BY(mutex_);
  std::map<uint64_t, Reader> readers_ HF_GUARDED_BY(mutex_);
  bool reader_sleeps_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
