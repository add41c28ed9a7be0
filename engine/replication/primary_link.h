// The thread that follows a primary. It connects, synchronizes and applies the stream, and tries
// again after a failure. In a cluster each node has one, and only that of the leader connects.
//
// StoreReplication owns it. Any thread may call its methods.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "aof/read/log_reader.h"
#include "engine/replication/interrupted_sync.h"
#include "engine/replication/link_control.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataSetGuard;
class Execution;
class Failover;
class PrimaryWriter;
struct LinkParts;
struct SyncOffer;

class PrimaryLink {
 public:
  struct Callbacks {
    // The state of the link has changed, and may change which commands the store takes.
    std::function<void()> changed;
    std::function<aof::CommandScreen()> make_screen;
  };

  PrimaryLink(Execution& execution, StorePersistence& persistence, LinkControl& control,
              DataSetGuard& guard, Failover& failover, Callbacks callbacks);

  // Starts the thread, unless it is running or has been stopped. The store has loaded its data.
  void Start() HF_EXCLUDES(mutex_);
  void Stop() HF_EXCLUDES(mutex_);
  InterruptedSync& interrupted_sync() { return interrupted_sync_; }

 private:
  // The store has kept its data instead of taking that of this stream.
  struct Refusal {
    uint64_t job = 0;
    std::string stream_id;
    Error error;
  };

  void Loop();
  Status Settle(const LinkControl::Job& job, PrimaryWriter& writer);
  Error Follow(const LinkControl::Job& job, PrimaryWriter& writer);
  Status EndOwnStream(const LinkControl::Job& job, PrimaryWriter& writer);
  Result<SyncOffer> Connect(const LinkParts& parts);
  Status Synchronize(const LinkParts& parts, const SyncOffer& offer);
  Error Refuse(const LinkParts& parts, const std::string& stream_id, std::string_view objection);
  Error Stream(const LinkParts& parts);
  void ReportEnd(const LinkControl::Job& job, const Error& error);

  Execution& execution_;
  Core& core_;
  StorePersistence& persistence_;
  LinkControl& control_;
  DataSetGuard& guard_;
  Failover& failover_;
  const Callbacks callbacks_;
  InterruptedSync interrupted_sync_{core_, persistence_, control_};
  Mutex mutex_;
  std::thread thread_ HF_GUARDED_BY(mutex_);
  // Only the thread uses the remaining members.
  std::chrono::milliseconds retry_delay_{0};
  uint64_t full_sync_job_ = 0;  // The store has been synchronized for this job.
  bool data_differs_ = false;   // A command of the primary has failed since the last full sync.
  std::chrono::milliseconds repair_delay_{0};
  std::optional<Refusal> refusal_;
  bool has_refused_ = false;  // The current attempt has ended with that refusal.
  std::string reported_error_;
};

}  // namespace holdfast
