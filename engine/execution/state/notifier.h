// Collects what other clients must learn from an execution: keyspace events, published messages,
// invalidations for CLIENT TRACKING, and the changed keys that blocked clients wait for.
//
// Notifications are collected while the command runs, and are put into mailboxes before its locks
// are released. The receiving threads are woken after that. One thread uses this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>

#include "engine/commands/context.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/execution/state/batch_state.h"
#include "engine/execution/state/invalidations.h"
#include "engine/execution/state/script_lock.h"
#include "engine/keyspace/change_observer.h"
#include "engine/keyspace/key_events.h"
#include "engine/keyspace/key_name.h"
#include "engine/mail/mailbox.h"
#include "engine/pubsub/outbox.h"

namespace holdfast {

class Notifier final : public keyspace::ChangeObserver {
 public:
  Notifier(Core& core, BatchState& batch, const ScriptLock& script)
      : core_(core), batch_(batch), script_(script), invalidations_(core.clients()) {}

  // Returns where the next run of a handler records keyspace events, or null if nobody listens. A
  // run that was given up leaves only its `expired` events behind, because those keys are gone.
  keyspace::KeyEvents* BeginEvents() {
    if (!events_.Empty()) [[unlikely]]
      events_.KeepExpired(script_.abortable() ? events_before_step_ : 0);
    const int64_t classes = core_.config().Integer("notify-keyspace-events");
    if ((classes & (config::kNotifyKeyspace | config::kNotifyKeyevent)) == 0) [[likely]]
      return nullptr;
    return ListenFor(classes);
  }
  // The messages that a transaction or a script publishes wait here until it is in the log.
  pubsub::Outbox& outbox() { return outbox_; }
  void BeginNested() { events_before_step_ = events_.events().size(); }
  // Puts the events of a nested command behind the messages that were published before it.
  void EndNested() {
    if (!events_.Empty() && !script_.abortable()) PackEvents();
    if (!outbox_.Empty()) pending_ = Pending::kDelivery;
  }
  void DiscardAbortedEvents() { events_.KeepExpired(); }

  // The id of the client whose command is running, or 0 if the store itself makes the change.
  void set_author(uint64_t client) { author_ = client; }
  // FLUSHALL and SWAPDB invalidate every key.
  void InvalidateAll();
  // From now on, a change of one of the command's keys is reported to its session.
  void TrackReader(const commands::CommandContext& context);

  // The ready keys are those that have changed while clients are blocked on them.
  bool HasReadyKeys() const { return !ready_keys_.empty(); }
  void AddReadyKeys(std::span<const keyspace::KeyName> keys);
  void AddAllAwaitedKeys();
  std::optional<keyspace::KeyName> TakeReadyKey();

  bool HasPending() const { return pending_ != Pending::kNothing; }
  // The caller still holds the locks. The receivers hold the messages back until the log has
  // reached `log_position`.
  void Deliver(uint64_t log_position);
  // The caller holds no lock, because waking a thread takes a system call.
  void WakeReceivers();

 private:
  enum class Pending : uint8_t { kNothing, kDelivery, kWakeUp };

  void OnAwaitedChange(const keyspace::KeyHandle& key) override;
  void OnCachedChange(const keyspace::KeyHandle& key, bool by_command) override;
  keyspace::KeyEvents* ListenFor(int64_t classes);
  void PackEvents();

  Core& core_;
  BatchState& batch_;
  const ScriptLock& script_;
  Pending pending_ = Pending::kNothing;
  uint64_t author_ = 0;
  keyspace::KeyEvents events_;
  size_t events_before_step_ = 0;
  pubsub::Outbox outbox_;
  Invalidations invalidations_;
  bool too_many_readers_ = false;  // The table exceeds `tracking-table-max-keys`.
  std::deque<keyspace::KeyName> ready_keys_;
  mail::Wakeups wakeups_;
};

}  // namespace holdfast
