// Warm-up: after a start every key of the checkpoint is cold. While the store serves, a thread
// loads those of the use record (use_record.h), hottest first. The checkpoint's hot list follows if
// it is newer, or if there is no record. With `eviction-action drop`, the keys that were in memory
// at the snapshot are loaded even if that evicts others, because nothing would evict them from the
// disk.
//
// Otherwise it stops where eviction would begin, and displaces only unrecorded keys of the replay.
// It reads the tier in the
// order of its keys, a few hundred at a time, gives way to reads that clients wait for, and
// overtakes nobody: a key that was written, deleted, flushed or read meanwhile stays as it is
// (engine/keyspace/key_installer.h). A list that is damaged or wrong costs speed and nothing else.
//
// Owned by the Store. Start and Stop by one thread, the rest by any. What goes wrong is reported.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/commands/tier_figures.h"
#include "engine/keyspace/keyspace.h"
#include "engine/tier/ordered_loads.h"
#include "engine/tier/use_record.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/hot_list.h"

namespace holdfast {

class ColdTier;
class Core;

class WarmUp final : public commands::TierFigures {
 public:
  WarmUp(Core& core, ColdTier& tier) : core_(core), tier_(tier) {}
  ~WarmUp() override { Stop(); }

  // Once, when the store serves. The record may be null, and the hot list's path empty.
  void Start(std::unique_ptr<UseRecord> record, const std::string& path);
  // Returns within milliseconds. Before the tier stops.
  void Stop();
  // The list still says more of what is hot than memory does.
  bool Unfinished() const {
    const State state = state_.load(std::memory_order_acquire);
    return state == State::kRunning || state == State::kStopped;
  }

  void Add(commands::TierFields& fields) const override;

 private:
  enum class State {
    kIdle,     // there is no list, or it is not wanted
    kRunning,  //
    kDone,     // all that there was room for came back
    kStopped,  // the store closes
    kFailed,   // the list, or the tier, could not be read
  };
  // Why a part of the work ended.
  enum class End { kAll, kFull, kUnwanted, kStopped };
  using Clock = std::chrono::steady_clock;

  void Run(const std::string& path);
  Result<End> WarmRecord();
  Result<End> WarmBoth(const std::string& path,
                       Result<std::unique_ptr<snapshot::HotListReader>> opened);
  Result<End> WarmRemainingKeys();
  Result<End> LoadWithRoom(const std::function<Result<bool>(OrderedLoads::Loaded&)>& load);
  End SpillUnrecorded();
  End AwaitEviction();
  End AwaitHeadroom();
  bool Fits(uint64_t keys) const;
  Result<End> WarmAll(snapshot::HotListReader& list);
  Result<End> WarmPass(snapshot::HotListReader& list, const std::vector<snapshot::HotRun>& pass);
  Result<End> WarmRuns(snapshot::HotListReader& list, std::span<const snapshot::HotRun> runs);
  Result<End> WarmKeys(keyspace::SpaceId space, std::span<const snapshot::HotKey> keys);
  Result<End> WarmPiece(keyspace::SpaceId space, std::span<const snapshot::HotKey> keys);
  uint64_t KeysOfTier();
  End GiveWay();
  bool Pause(Clock::duration time);
  void Report(const Result<End>& end, Clock::duration time);

  Core& core_;
  ColdTier& tier_;
  static constexpr uint64_t kLongestValue = uint64_t{16} << 20;
  std::atomic<State> state_{State::kIdle};
  std::atomic<uint64_t> listed_{0};
  std::atomic<uint64_t> tried_{0};
  std::atomic<uint64_t> loaded_{0};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<int64_t> took_ms_{0};
  // The thread's own:
  std::optional<OrderedLoads> loads_;
  std::unique_ptr<UseRecord> record_;  // It is null once its keys have been loaded.
  uint64_t memory_bytes_ = 0;          // of what was loaded, about
  uint64_t reads_seen_ = 0;
  int headroom_waits_ = 0;
  Clock::duration last_piece_{0};
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace holdfast
