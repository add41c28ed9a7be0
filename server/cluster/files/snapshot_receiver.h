// Fetches an offered checkpoint into the node's incoming directory: first its metadata, and then
// the files that the metadata lists.
//
// One thread uses this class, and its calls block on the disk. After an error it reports the reason
// to the logger, removes what it has received, and takes another offer after a pause.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/incoming_checkpoint.h"
#include "server/cluster/files/snapshot_transfer.h"
#include "server/cluster/files/transfer_report.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class SnapshotReceiver {
 public:
  static constexpr size_t kWindow = 4;  // This many requests may be unanswered.
  // Requests are repeated after this time without progress. It grows on a slow link.
  static constexpr int64_t kRepeatMs = 1000;
  // Another offer is taken after this many such times without progress.
  static constexpr int64_t kRepeatsUntilStalled = 4;
  static constexpr int64_t kGiveUpMs = 120'000;
  static constexpr int64_t kPauseAfterErrorMs = 3000;

  // The verification ends early once `is_stopping` returns true.
  SnapshotReceiver(const StoreParts& parts, SnapshotTransfer::Callbacks callbacks,
                   std::function<bool()> is_stopping);

  void OnOffer(NodeId from, const LogPoint& snapshot);
  void OnChunk(NodeId from, const Chunk& chunk);
  // Repeats requests, and verifies a checkpoint that is complete, which may take a long time.
  void Tick();
  void Resume();
  TransferProgress Progress() const;

 private:
  struct Position {
    size_t file = 0;  // in the metadata's list
    uint64_t offset = 0;
  };
  struct Fetch {
    NodeId from = 0;
    LogPoint snapshot;
    uint64_t checkpoint_id = 0;  // It is 0 until the first chunk arrives.
    std::string metadata;
    std::optional<IncomingCheckpoint> checkpoint;  // It exists once the metadata is complete.
    std::deque<Position> requested;
    Position next;  // The next request begins here, or at the end of what is stored.
    int64_t progress_ms = 0;
    int64_t requested_ms = 0;
    bool has_repeated = false;  // Requests were repeated since the interval last grew.
  };

  Status TakeMetadata(Fetch& fetch, const Chunk& chunk);
  Status BeginFiles(Fetch& fetch);
  Status TakeFileChunk(Fetch& fetch, IncomingCheckpoint& checkpoint, const Chunk& chunk);
  void FillWindow(Fetch& fetch, const IncomingCheckpoint& checkpoint);
  void RepeatRequests(Fetch& fetch);
  void RequestMetadata(Fetch& fetch);
  void Request(Fetch& fetch, std::string_view file, uint64_t offset);
  void Verify(Fetch& fetch, IncomingCheckpoint& checkpoint);
  // These two end the fetch. Only the first keeps the files for a later one.
  void Interrupt(const Fetch& fetch, std::string_view reason);
  void Fail(const Fetch& fetch, const Error& error);

  FileSystem& files_;
  Clock& clock_;
  const std::string path_;
  const SnapshotTransfer::Callbacks callbacks_;
  const std::function<bool()> is_stopping_;
  TransferReport report_;
  std::optional<Fetch> fetch_;
  bool has_delivered_ = false;  // The directory belongs to the node until Resume is called.
  NodeId files_from_ = 0;       // This peer sent the files in the directory. 0 means unknown.
  int64_t repeat_ms_ = kRepeatMs;
  int64_t paused_until_ms_ = INT64_MIN;
};

}  // namespace holdfast::cluster
