// All sessions of a store, for CLIENT LIST, KILL, PAUSE, MONITOR and INFO. Owned by the Core; any
// thread. A session is valid inside ForEach only.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/mail/wake_signal.h"
#include "engine/session/session.h"
#include "engine/session/tracking.h"

namespace holdfast::commands {

enum class PauseMode : uint8_t { kNone, kWrites, kAll };

class Clients {
 public:
  // Times are those of the monotonic clock: a pause ends when it should, whatever the clock on the
  // wall is set to.
  //
  // Gives the session its id.
  void Add(Session& session, int64_t now_ms);
  void Remove(Session& session);
  // In order of id, under the registry's lock: `visit` must not call back into Clients.
  void ForEach(const std::function<void(Session&)>& visit);
  // The same for one; false if there is none.
  bool Visit(uint64_t id, const std::function<void(Session&)>& visit);
  // CLIENT KILL of another session, while it is registered: it executes nothing more, and gets
  // nothing that it waits for.
  static void Disconnect(Session& session);
  // The same without the end of its connection, which is up to the caller. False: it leaves
  // already.
  static bool LetGo(Session& session);
  // Makes an embedded session try its parked command again. It does nothing for a connection.
  static void WakeCaller(const Session& session);
  // Ends the session's WAIT or WAITAOF early. Returns false if it is not in such a wait.
  static bool EndTimedWait(Session& session, bool with_error);
  size_t count() const { return count_.load(std::memory_order_relaxed); }
  uint64_t total_connections() const { return total_.load(std::memory_order_relaxed); }
  void ResetTotal() { total_.store(0, std::memory_order_relaxed); }

  // CLIENT PAUSE: the later end and the stronger mode win, as in Redis.
  void Pause(PauseMode mode, int64_t until_ms);
  void Unpause();
  // A shutdown or a failover makes writers wait until each call with true has been followed by one
  // with false. CLIENT UNPAUSE does not end that.
  void HoldWrites(bool hold);
  bool HoldsWrites();
  // What is paused at `now`; ends an elapsed pause. One load when nothing is.
  PauseMode PausedAt(int64_t now_ms) {
    if (pause_mode_.load(std::memory_order_seq_cst) == PauseMode::kNone) [[likely]]
      return PauseMode::kNone;
    return PausedSlow(now_ms);
  }
  // Returns when the CLIENT PAUSE ends by itself, or nothing if there is none.
  std::optional<int64_t> PauseEndMs();
  // It is notified whenever a pause is changed or lifted, but not when its time runs out.
  mail::WakeSignal& pause_changed() { return pause_changed_; }

  // CLIENT TRACKING. How many ask for it, and for which prefixes.
  uint64_t tracking() const { return tracking_.load(std::memory_order_relaxed); }
  BroadcastPrefixes& prefixes() { return prefixes_; }
  // By the session's thread: it hears of changed keys, or no longer. Nothing happens if that is so.
  void BeginTracking(Session& session);
  void EndTracking(Session& session);
  // One that hears of them, or all: with a lock of their own, as threads that hold shards ask.
  void VisitTracking(uint64_t id, const std::function<void(Session&)>& visit);
  std::vector<uint64_t> TrackingIds();

  // MONITOR. True if anyone listens: then every command is formatted and sent.
  bool Monitored() const { return monitors_.load(std::memory_order_relaxed) != 0; }
  void StartMonitor(Session& session);
  void StopMonitor(Session& session);
  void FeedMonitors(std::string_view line, uint64_t log_position);

 private:
  PauseMode PausedSlow(int64_t now_ms);
  void SettlePause();

  std::mutex mutex_;
  std::map<uint64_t, Session*> sessions_;
  uint64_t next_id_ = 1;
  std::atomic<size_t> count_{0};
  std::atomic<uint64_t> total_{0};
  std::atomic<PauseMode> pause_mode_{PauseMode::kNone};  // the stronger of the two below
  PauseMode client_pause_ = PauseMode::kNone;            // under mutex_, as are the next
  int64_t pause_until_ms_ = 0;
  int write_holds_ = 0;
  mail::WakeSignal pause_changed_;
  std::atomic<uint32_t> monitors_{0};
  std::mutex tracking_mutex_;
  std::map<uint64_t, Session*> tracking_sessions_;  // under tracking_mutex_
  std::atomic<uint64_t> tracking_{0};               // how many those are
  BroadcastPrefixes prefixes_;
};

}  // namespace holdfast::commands
