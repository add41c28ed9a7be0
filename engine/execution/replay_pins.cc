#include "engine/execution/replay_pins.h"

#include <algorithm>
#include <iterator>

#include "holdfast/check.h"

namespace holdfast {

void ReplayPins::NoteUse(const keyspace::KeyHandle& key) {
  // Eviction seldom picks a smaller value while it is being filled, and it costs little if it does.
  constexpr uint64_t kPartOfLimit = 64;
  constexpr uint64_t kLeastBytes = 64 << 10;
  const uint64_t least_bytes = std::max(kLeastBytes, keyspace_.budget().limit() / kPartOfLimit);
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->object() != nullptr) return;
  const uint64_t bytes = entry->AllocatedBytes();
  if (bytes <= least_bytes) return;
  const keyspace::SpaceId space = keyspace_.space(key.database);
  const std::lock_guard lock(mutex_);
  const auto known = std::ranges::find_if(pinned_, [&](const Pinned& pinned) {
    return pinned.space == space && pinned.hash == key.ref.hash;
  });
  if (known != pinned_.end()) {
    pinned_.splice(pinned_.begin(), pinned_, known);
  } else {
    auto pin = std::make_shared<keyspace::LoadSet>(nullptr);
    pin->PinResident(keyspace_, key);
    pinned_.push_front({.space = space, .hash = key.ref.hash, .pin = std::move(pin)});
  }
  Pinned& used = pinned_.front();
  pinned_bytes_.store(pinned_bytes() - used.bytes + bytes, std::memory_order_relaxed);
  used.bytes = bytes;
  used.used_at = clock_bytes_;
}

bool ReplayPins::OldestMustGo() const {
  if (pinned_.empty()) return false;
  const uint64_t limit = keyspace_.budget().limit();
  if (clock_bytes_ - pinned_.back().used_at > limit / 4) return true;
  const uint64_t largest = std::ranges::max_element(pinned_, {}, &Pinned::bytes)->bytes;
  HF_CHECK(pinned_bytes() >= largest);
  return pinned_bytes() - largest > limit / 2;
}

void ReplayPins::Advance(uint64_t command_bytes) {
  if (pinned_bytes() == 0) [[likely]]
    return;
  std::list<Pinned> unused;
  {
    const std::lock_guard lock(mutex_);
    while (OldestMustGo()) {
      pinned_bytes_.fetch_sub(pinned_.back().bytes, std::memory_order_relaxed);
      unused.splice(unused.end(), pinned_, std::prev(pinned_.end()));
    }
    // Counted last, so that one long command does not unpin its own key.
    clock_bytes_ += std::min(command_bytes, keyspace_.budget().Leeway());
  }
  for (const Pinned& pinned : unused) pinned.pin->Release(keyspace_);
}

void ReplayPins::Clear() {
  std::list<Pinned> all;
  {
    const std::lock_guard lock(mutex_);
    all.swap(pinned_);
    pinned_bytes_.store(0, std::memory_order_relaxed);
  }
  for (const Pinned& pinned : all) pinned.pin->Release(keyspace_);
}

}  // namespace holdfast
