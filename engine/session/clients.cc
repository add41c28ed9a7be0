#include "engine/session/clients.h"

#include <algorithm>

#include "engine/pubsub/subscriber.h"
#include "holdfast/check.h"

namespace holdfast::commands {

void Clients::Add(Session& session, int64_t now_ms) {
  session.created_ms = now_ms;
  session.shared.last_interaction_ms.store(now_ms, std::memory_order_relaxed);
  const std::lock_guard lock(mutex_);
  session.id = next_id_++;
  sessions_.emplace(session.id, &session);
  count_.store(sessions_.size(), std::memory_order_relaxed);
  total_.fetch_add(1, std::memory_order_relaxed);
}

void Clients::BeginTracking(Session& session) {
  const std::lock_guard lock(tracking_mutex_);
  tracking_sessions_.emplace(session.id, &session);
  tracking_.store(tracking_sessions_.size(), std::memory_order_relaxed);
}

void Clients::EndTracking(Session& session) {
  if (session.shared.tracking.exchange(0, std::memory_order_relaxed) == 0) return;
  {
    const std::lock_guard lock(tracking_mutex_);
    tracking_sessions_.erase(session.id);
    tracking_.store(tracking_sessions_.size(), std::memory_order_relaxed);
  }
  for (const std::string& prefix : session.prefixes) prefixes_.Remove(prefix, session.id);
  session.prefixes.clear();
  session.shared.prefix_bytes.store(0, std::memory_order_relaxed);
  session.caching_given = false;
}

void Clients::VisitTracking(uint64_t id, const std::function<void(Session&)>& visit) {
  const std::lock_guard lock(tracking_mutex_);
  const auto found = tracking_sessions_.find(id);
  if (found != tracking_sessions_.end()) visit(*found->second);
}

std::vector<uint64_t> Clients::TrackingIds() {
  const std::lock_guard lock(tracking_mutex_);
  std::vector<uint64_t> ids;
  for (const auto& [id, session] : tracking_sessions_) ids.push_back(id);
  return ids;
}

void Clients::Remove(Session& session) {
  EndTracking(session);
  StopMonitor(session);
  const std::lock_guard lock(mutex_);
  sessions_.erase(session.id);
  count_.store(sessions_.size(), std::memory_order_relaxed);
}

void Clients::ForEach(const std::function<void(Session&)>& visit) {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, session] : sessions_) visit(*session);
}

bool Clients::Visit(uint64_t id, const std::function<void(Session&)>& visit) {
  const std::lock_guard lock(mutex_);
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return false;
  visit(*found->second);
  return true;
}

bool Clients::LetGo(Session& session) {
  const std::lock_guard lock(session.shared.mutex);
  if (session.shared.closing.exchange(true, std::memory_order_relaxed)) return false;
  if (session.connection == nullptr) return true;
  if (session.shared.awaiting != nullptr) static_cast<void>(session.shared.awaiting->Claim());
  if (session.subscriber != nullptr) session.subscriber->Uncount();
  return true;
}

void Clients::Disconnect(Session& session) {
  static_cast<void>(LetGo(session));
  if (session.connection != nullptr) session.connection->Close(false);
}

void Clients::WakeCaller(const Session& session) {
  const std::lock_guard lock(session.shared.mutex);
  if (session.shared.caller != nullptr) session.shared.caller->OnWake();
}

bool Clients::EndTimedWait(Session& session, bool with_error) {
  TimedWait waits = TimedWait::kWaits;
  const TimedWait end = with_error ? TimedWait::kEndedWithError : TimedWait::kEnded;
  if (!session.shared.timed_wait.compare_exchange_strong(waits, end)) return false;
  if (session.load_listener != nullptr) session.load_listener->OnLoaded();
  WakeCaller(session);
  return true;
}

void Clients::Pause(PauseMode mode, int64_t until_ms) {
  const std::lock_guard lock(mutex_);
  pause_until_ms_ =
      client_pause_ == PauseMode::kNone ? until_ms : std::max(pause_until_ms_, until_ms);
  client_pause_ = std::max(client_pause_, mode);
  SettlePause();
  pause_changed_.Notify();
}

void Clients::Unpause() {
  const std::lock_guard lock(mutex_);
  client_pause_ = PauseMode::kNone;
  SettlePause();
  pause_changed_.Notify();
}

void Clients::HoldWrites(bool hold) {
  const std::lock_guard lock(mutex_);
  write_holds_ += hold ? 1 : -1;
  HF_CHECK(write_holds_ >= 0);
  SettlePause();
  pause_changed_.Notify();
}

bool Clients::HoldsWrites() {
  const std::lock_guard lock(mutex_);
  return write_holds_ > 0;
}

std::optional<int64_t> Clients::PauseEndMs() {
  const std::lock_guard lock(mutex_);
  if (client_pause_ == PauseMode::kNone) return std::nullopt;
  return pause_until_ms_;
}

// Under the mutex.
void Clients::SettlePause() {
  const PauseMode held = write_holds_ > 0 ? PauseMode::kWrites : PauseMode::kNone;
  pause_mode_.store(std::max(client_pause_, held));
}

PauseMode Clients::PausedSlow(int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (now_ms >= pause_until_ms_) client_pause_ = PauseMode::kNone;
  SettlePause();
  return pause_mode_.load(std::memory_order_relaxed);
}

void Clients::StartMonitor(Session& session) {
  if (!session.shared.monitor.exchange(true)) monitors_.fetch_add(1, std::memory_order_relaxed);
}

void Clients::StopMonitor(Session& session) {
  if (session.shared.monitor.exchange(false)) monitors_.fetch_sub(1, std::memory_order_relaxed);
}

void Clients::FeedMonitors(std::string_view line, uint64_t log_position) {
  const BlockRef text = BlockRef::CopyOf(line);
  const std::lock_guard lock(mutex_);
  for (const auto& [id, session] : sessions_) {
    if (session->connection != nullptr && session->shared.monitor.load(std::memory_order_relaxed))
      session->connection->Push(text, log_position);
  }
}

}  // namespace holdfast::commands
