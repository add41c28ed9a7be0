#include "engine/execution/state/notifier.h"

#include <fmt/core.h>

#include <string>
#include <string_view>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {

using keyspace::EventClass;
using keyspace::KeyHandle;

static_assert(static_cast<int64_t>(EventClass::kGeneric) == config::kNotifyGeneric &&
              static_cast<int64_t>(EventClass::kString) == config::kNotifyString &&
              static_cast<int64_t>(EventClass::kList) == config::kNotifyList &&
              static_cast<int64_t>(EventClass::kSet) == config::kNotifySet &&
              static_cast<int64_t>(EventClass::kHash) == config::kNotifyHash &&
              static_cast<int64_t>(EventClass::kSortedSet) == config::kNotifyZset &&
              static_cast<int64_t>(EventClass::kExpired) == config::kNotifyExpired &&
              static_cast<int64_t>(EventClass::kEvicted) == config::kNotifyEvicted &&
              static_cast<int64_t>(EventClass::kStream) == config::kNotifyStream &&
              static_cast<int64_t>(EventClass::kKeyMiss) == config::kNotifyKeyMiss &&
              static_cast<int64_t>(EventClass::kModule) == config::kNotifyModule &&
              static_cast<int64_t>(EventClass::kNew) == config::kNotifyNew);

keyspace::KeyEvents* Notifier::ListenFor(int64_t classes) {
  if (core_.pubsub().NobodyListens()) return nullptr;
  events_.set_wanted(static_cast<uint32_t>(classes));
  pending_ = Pending::kDelivery;
  return &events_;
}

void Notifier::PackEvents() {
  const int64_t classes = core_.config().Integer("notify-keyspace-events");
  for (const keyspace::KeyEvent& event : events_.events()) {
    if (classes & config::kNotifyKeyspace)
      outbox_.Add(pubsub::Kind::kChannel,
                  fmt::format("__keyspace@{}__:{}", event.database, event.key), event.name);
    if (classes & config::kNotifyKeyevent)
      outbox_.Add(pubsub::Kind::kChannel,
                  fmt::format("__keyevent@{}__:{}", event.database, event.name), event.key);
  }
  events_.Clear();
}

void Notifier::OnCachedChange(const KeyHandle& key, bool by_command) {
  invalidations_.Changed(key, by_command ? author_ : 0);
  pending_ = Pending::kDelivery;
}

void Notifier::InvalidateAll() {
  invalidations_.AllChanged(core_.keyspace(), author_);
  pending_ = Pending::kDelivery;
}

void Notifier::TrackReader(const commands::CommandContext& context) {
  if (!context.entry.Has(commands::kReadonly) || !commands::RemembersKeys(context.session)) return;
  for (const KeyHandle& key : context.keys) {
    // A handler that has released its locks has registered the reader itself, or runs again.
    if (!context.Has(key) || !context.locks.Holds(*key.shard)) continue;
    HF_DCHECK(key.shard->lock.Held());
    key.shard->readers.Add(key.name(), context.session.id);
  }
  const int64_t most = core_.config().Integer("tracking-table-max-keys");
  if (!core_.keyspace().tracking().Overfull(most)) return;
  too_many_readers_ = true;
  if (pending_ == Pending::kNothing) pending_ = Pending::kDelivery;
}

void Notifier::OnAwaitedChange(const KeyHandle& key) {
  const bool repeats = !ready_keys_.empty() && ready_keys_.back().database == key.database &&
                       ready_keys_.back().key == key.name();
  if (!repeats) ready_keys_.push_back({key.database, std::string(key.name())});
}

void Notifier::AddReadyKeys(std::span<const keyspace::KeyName> keys) {
  ready_keys_.insert(ready_keys_.end(), keys.begin(), keys.end());
}

void Notifier::AddAllAwaitedKeys() {
  for (const keyspace::Shard& shard : core_.keyspace().shards()) {
    if (!shard.interest.Has(keyspace::Interest::kAwaited)) continue;
    HF_DCHECK(shard.lock.Held());
    shard.waiters.ForEachKey([this](int database, std::string_view key) {
      ready_keys_.push_back({database, std::string(key)});
    });
  }
}

std::optional<keyspace::KeyName> Notifier::TakeReadyKey() {
  if (ready_keys_.empty()) return std::nullopt;
  keyspace::KeyName key = std::move(ready_keys_.front());
  ready_keys_.pop_front();
  return key;
}

void Notifier::Deliver(uint64_t log_position) {
  HF_CHECK(HasPending() && !script_.running());
  PackEvents();
  outbox_.Deliver(core_.pubsub(), log_position, wakeups_);
  invalidations_.Deliver(wakeups_);
  pending_ = Pending::kWakeUp;
}

void Notifier::WakeReceivers() {
  HF_CHECK(HasPending() && author_ == 0);
  // A run that was given up before it changed anything may still have found a key expired.
  if (pending_ == Pending::kDelivery) {
    events_.KeepExpired();
    Deliver(0);
  }
  wakeups_.Send();
  invalidations_.FreeForgotten();
  if (std::exchange(too_many_readers_, false)) {
    LimitReaders(core_.keyspace(), core_.clients(),
                 core_.config().Integer("tracking-table-max-keys"),
                 batch_.eviction_random().Next());
  }
  pending_ = Pending::kNothing;
}

}  // namespace holdfast
