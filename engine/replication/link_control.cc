#include "engine/replication/link_control.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast {

// Sentinel judges by the time without a link whether a replica is too stale to be promoted, so that
// time goes on when one primary replaces another.
void LinkControl::Replace(const std::optional<commands::Endpoint>& primary) {
  const bool was_up = figures_.state == commands::LinkState::kStreaming;
  std::optional<int64_t> down_since_ms;
  if (primary && job_.primary)
    down_since_ms = was_up ? figures_.last_input_ms : figures_.down_since_ms;
  job_ = {.number = job_.number + 1, .primary = primary};
  halted_ = refused_ = false;
  had_data_ = false;
  if (!primary) synchronized_ = empty_ = false;
  figures_ = {.down_since_ms = down_since_ms, .input_bytes = figures_.input_bytes};
  changed_.NotifyAll();
}

bool LinkControl::Request(const std::optional<commands::Endpoint>& primary) {
  const MutexLock lock(mutex_);
  const bool incomplete = position_.Get().position.incomplete;
  const bool same = primary == job_.primary;
  ordered_ = primary && !(same && figures_.state == commands::LinkState::kStreaming);
  if (same && !halted_ && !refused_ && (primary || !incomplete || !job_.settled)) return false;
  const bool may_resume = !(same && halted_);
  Replace(primary);
  job_.may_resume = may_resume;
  // A cluster logs each request. A standalone store needs the thread only to end a synchronization.
  job_.settled = !in_cluster_ && (primary || (!changing_ && !incomplete));
  if (job_.settled && !primary) position_.ForgetOffset();
  return true;
}

void LinkControl::Configure(const std::optional<commands::Endpoint>& primary) {
  HF_CHECK(!in_cluster_);
  const MutexLock lock(mutex_);
  if (primary) Replace(primary);
}

bool LinkControl::IsOrdered() const {
  const MutexLock lock(mutex_);
  return ordered_;
}

void LinkControl::NoteSynchronized() {
  const MutexLock lock(mutex_);
  synchronized_ = job_.primary.has_value();
}

bool LinkControl::IsUnsynchronized() const {
  const MutexLock lock(mutex_);
  return !in_cluster_ && job_.primary && !synchronized_;
}

void LinkControl::NoteEmpty(bool is_empty) {
  const MutexLock lock(mutex_);
  had_data_ |= !is_empty;
  empty_ = !had_data_ && !in_cluster_ && job_.primary;
}

bool LinkControl::AwaitsFirstSync() const {
  const MutexLock lock(mutex_);
  return empty_ && !synchronized_ && !position_.Get().position.incomplete;
}

bool LinkControl::RequestFullSync() {
  const MutexLock lock(mutex_);
  const std::optional<commands::Endpoint> primary = job_.primary;
  if (!primary || in_cluster_) return false;
  Replace(primary);
  job_.may_resume = false;
  return true;
}

std::optional<uint64_t> LinkControl::Settled() const {
  const MutexLock lock(mutex_);
  return job_.settled ? std::optional(settled_position_) : std::nullopt;
}

void LinkControl::FollowCluster(bool drops_request) {
  HF_CHECK(in_cluster_);
  const MutexLock lock(mutex_);
  if (!job_.settled && !drops_request) return;
  if (drops_request) ordered_ = refused_ = false;  // Another leader may establish the link.
  const std::optional<commands::Endpoint> recorded = position_.Get().position.primary;
  if (!job_.settled || recorded != job_.primary) Replace(recorded);
}

bool LinkControl::IsReplica() const {
  if (in_cluster_) return position_.Get().position.primary.has_value();
  const MutexLock lock(mutex_);
  return job_.primary || !job_.settled;
}

commands::LinkFigures LinkControl::Figures() const {
  const MutexLock lock(mutex_);
  const PrimaryPosition position = position_.Get().position;
  commands::LinkFigures figures = figures_;
  figures.primary = job_.primary;
  const bool probes = figures.state == commands::LinkState::kWaiting ||
                      figures.state == commands::LinkState::kHandshake;
  if (halted_ || (refused_ && probes)) figures.state = commands::LinkState::kStopped;
  figures.id = position.id;
  figures.applied_offset = position.offset;
  figures.received_offset = std::max(figures.received_offset, position.offset);
  figures.incomplete = position.incomplete;
  return figures;
}

void LinkControl::Close() {
  const MutexLock lock(mutex_);
  closing_ = true;
  changed_.NotifyAll();
}

std::optional<LinkControl::Job> LinkControl::AwaitJob() {
  const MutexLock lock(mutex_);
  HF_CHECK(!changing_);
  while (!closing_ && job_.settled && (!job_.primary || halted_)) changed_.Wait(mutex_);
  return closing_ ? std::nullopt : std::optional(job_);
}

void LinkControl::Sleep(const Job& job, std::chrono::milliseconds duration) {
  const auto deadline = std::chrono::steady_clock::now() + duration;
  const MutexLock lock(mutex_);
  while (!closing_ && job_.number == job.number) {
    if (!changed_.WaitUntil(mutex_, deadline)) return;
  }
}

bool LinkControl::IsCurrent(const Job& job) const {
  const MutexLock lock(mutex_);
  return !closing_ && job_.number == job.number;
}

bool LinkControl::closing() const {
  const MutexLock lock(mutex_);
  return closing_;
}

bool LinkControl::BeginChanges(const Job& job) {
  const MutexLock lock(mutex_);
  if (closing_ || (!changing_ && job_.number != job.number)) return false;
  changing_ = true;
  return true;
}

void LinkControl::EndChanges() {
  const MutexLock lock(mutex_);
  changing_ = false;
}

void LinkControl::Settle(const Job& job, uint64_t log_position) {
  const MutexLock lock(mutex_);
  if (job_.number != job.number) return;
  job_.settled = true;
  settled_position_ = log_position;
}

void LinkControl::Establish(const Job& job) {
  const MutexLock lock(mutex_);
  if (job_.number != job.number) return;
  ordered_ = refused_ = false;
  figures_.state = commands::LinkState::kStreaming;
  figures_.received_offset = 0;
  figures_.down_since_ms.reset();
  figures_.error.clear();
}

void LinkControl::SetRefused(const Job& job, bool refused) {
  const MutexLock lock(mutex_);
  if (job_.number == job.number) refused_ = refused;
}

void LinkControl::Halt(const Job& job) {
  const MutexLock lock(mutex_);
  if (job_.number == job.number) halted_ = true;
}

}  // namespace holdfast
