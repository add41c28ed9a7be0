#include "engine/execution/stages/deferred_command.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/transaction/handlers.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"

namespace holdfast {

DeferredCommand::DeferredCommand(const commands::Session& session,
                                 const commands::CommandEntry& entry,
                                 std::span<const std::string_view> args)
    : entry_(entry),
      args_(args.begin(), args.end()),
      identity_(session),
      destination_(session.destination),
      login_(session.login),
      always_forwards_(session.always_forwards),
      listener_(session.load_listener) {}

DeferredCommand::DeferredCommand(const commands::Session& session,
                                 const commands::CommandEntry& entry,
                                 std::span<const std::string_view> args, const ReplySink& reply)
    : DeferredCommand(session, entry, args) {
  reply_ = commands::RecordingFor(reply);
  commands::Session& stand_in = this->session();
  stand_in.takes_reply_in_parts = commands::MayStreamReply(session);
  stand_in.permit = session.permit;
}

commands::Session& DeferredCommand::session() {
  if (session_ != nullptr) return *session_;
  session_ = std::make_unique<commands::Session>();
  identity_.MoveTo(*session_);
  session_->is_stand_in = true;
  session_->login = login_;
  session_->destination = destination_;
  session_->always_forwards = always_forwards_;
  return *session_;
}

ReplySink& DeferredCommand::sink() {
  if (reply_ == nullptr) {
    HF_CHECK(waits() && claimed());
    reply_ = std::make_unique<commands::RecordingSink>(session().protocol);
  }
  return reply_->sink();
}

void DeferredCommand::TakeTransaction(commands::Session& session, keyspace::Keyspace& keyspace,
                                      keyspace::LockedShards& locks) {
  commands::MoveTransaction(session, *session_, keyspace, locks);
}

// A command that has reserved its memory keeps that reservation for as long.
void DeferredCommand::CountReply(eviction::RequestBudget& budget) {
  HF_DCHECK(!Done() && counted_bytes_ == 0);
  if (session_->reserved.active()) return;
  budget_ = &budget;
  counted_bytes_ = static_cast<int64_t>(sink().WrittenBytes());
  budget.AddBuffers(counted_bytes_);
}

void DeferredCommand::UncountReply() {
  if (counted_bytes_ != 0) budget_->AddBuffers(-std::exchange(counted_bytes_, 0));
}

void DeferredCommand::ReplyTo(ReplySink& reply) {
  reply_->ReplayTo(reply);
  UncountReply();
}

void DeferredCommand::TakePart(ReplySink& reply) {
  HF_CHECK(Done() && HasMoreParts());
  has_taken_part_ = true;
  if (reply_ != nullptr) ReplyTo(reply);
  reply_.reset();
}

void DeferredCommand::BeginNextPart(const ReplySink& reply) {
  HF_CHECK(Done() && reply_ == nullptr);
  reply_ = commands::RecordingFor(reply);
  done_.store(false, std::memory_order_relaxed);
}

// It never runs: nothing may be told that keys change which it watched.
void DeferredCommand::LeaveUndone(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards none(keyspace);
  commands::ForgetWatches(session(), keyspace, none);
}

void DeferredCommand::Abandon() {
  const std::lock_guard lock(mutex_);
  listener_ = nullptr;
}

bool DeferredCommand::abandoned() {
  const std::lock_guard lock(mutex_);
  return listener_ == nullptr;
}

void DeferredCommand::Tell() {
  if (listener_ != nullptr) {
    listener_->OnLoaded();
  } else {
    told_.notify_all();
  }
}

void DeferredCommand::Finish() {
  HF_CHECK(!Done() && session_ != nullptr);
  const std::lock_guard lock(mutex_);
  done_.store(true, std::memory_order_release);
  Tell();
}

// Before it has begun.
void DeferredCommand::Refuse(std::string_view error) {
  refused_ = true;
  sink().Error(error);
}

void DeferredCommand::WaitFor(const commands::WaitRequest& request,
                              keyspace::WaitTable::Place place, int64_t now_ns) {
  HF_CHECK(!waits() && !request.keys.empty());
  for (const keyspace::KeyHandle& key : request.keys)
    awaited_.push_back({key.database, std::string(key.name())});
  place_ = place;
  until_ns_ = commands::Blocking::EndOf(request.timeout_ms, now_ns);
}

void DeferredCommand::NoteRetryTime(int64_t now_ns) {
  if (now_ns < retry_ns_) return;
  retry_ns_ = commands::WaitState::kNoDeadline;
  static_cast<void>(MarkToTry());
}

void DeferredCommand::Wake() {
  const std::lock_guard lock(mutex_);
  Tell();
}

void DeferredCommand::TryAgain() {
  if (MarkToTry()) Wake();
}

void DeferredCommand::Await(Clock& clock) {
  constexpr std::chrono::hours kLongest{1};  // then its caller looks around, and waits on
  std::unique_lock lock(mutex_);
  const int64_t wake_ns = waits() ? WakeTimeNs() : until_ns_;
  const std::chrono::nanoseconds left(wake_ns - clock.MonotonicNs());
  const bool told = told_.wait_for(lock, std::min<std::chrono::nanoseconds>(left, kLongest),
                                   [this] { return Done() || MustTry(); });
  if (told || left > kLongest) return;
  // The time has passed, even if the store's clock stands still.
  if (wake_ns == until_ns_) {
    until_ns_ = 0;
    return;
  }
  retry_ns_ = 0;
  if (until_ns_ != commands::Blocking::kForever)
    until_ns_ -= std::max<int64_t>(wake_ns - clock.MonotonicNs(), 0);
}

bool DeferredCommand::Unblock(std::string_view error) {
  if (!Claim()) return false;
  ReplySink& reply = sink();
  error.empty() ? reply.NullArray() : reply.Error(error);
  Finish();
  return true;
}

}  // namespace holdfast
