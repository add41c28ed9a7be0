#include "engine/pubsub/subscriber.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::pubsub {
namespace {

// Of a name that is subscribed to: here, and in the lists that it stands in.
int64_t BytesOf(std::string_view name) {
  constexpr size_t kRecordBytes = 200;
  return static_cast<int64_t>(name.size() + kRecordBytes);
}

}  // namespace

uint64_t Outlet::Deliver(std::span<const mail::Letter> messages) {
  const auto topic = topics_.find(messages.front().topic);
  if (topic == topics_.end()) return 0;  // the last who heard it has gone
  const std::vector<Hearer>& hearers = topic->second;
  const auto is_new = [&messages](const Hearer& hearer) {
    return hearer.entry->heard < messages.front().number;
  };
  uint64_t bytes = 0;
  if (!std::ranges::all_of(hearers, is_new)) {
    for (const mail::Letter& message : messages) bytes += DeliverOne(hearers, message);
    return bytes;
  }
  uint64_t log_position = 0;
  for (const mail::Letter& message : messages) {
    log_position = std::max(log_position, message.log_position);
    bytes += message.text->size;
  }
  JoinedText text(messages);
  for (const Hearer& hearer : hearers) hearer.subscriber->Hear(text, log_position);
  text.ForEachMade([this](const BlockRef& made) {
    if (made->size >= kSharedTextBytes) registry_.Share(made);
  });
  return bytes * hearers.size();
}

// Not to who came after it was published, or has taken it out of turn.
uint64_t Outlet::DeliverOne(const std::vector<Hearer>& hearers, const mail::Letter& message) {
  JoinedText text({&message, 1});
  uint64_t bytes = 0;
  for (const Hearer& hearer : hearers) {
    if (hearer.entry->heard >= message.number) continue;
    hearer.subscriber->Hear(text, message.log_position);
    bytes += message.text->size;
  }
  return bytes;
}

Subscriber::~Subscriber() { HF_CHECK(total() == 0); }

void Subscriber::CountEntries(Kind kind, int64_t more_bytes) {
  bytes_.store(bytes() + static_cast<uint64_t>(more_bytes), std::memory_order_relaxed);
  const auto index = static_cast<size_t>(kind);
  counts_[index].store(static_cast<uint32_t>((*entries_)[index].size()), std::memory_order_relaxed);
}

Outlet::SubscriberEntry* Subscriber::AddEntry(Kind kind, std::string_view name) {
  if (entries_ == nullptr) entries_ = std::make_unique<std::array<Entries, kKinds>>();
  const auto [found, added] = (*entries_)[static_cast<size_t>(kind)].try_emplace(std::string(name));
  return added ? &found->second : nullptr;
}

void Subscriber::UncountEntry(Kind kind, std::string_view name, Outlet::SubscriberEntry& entry) {
  if (std::exchange(entry.counted, false)) outlet_->registry_.Leave(kind, name, *outlet_->mailbox_);
}

void Subscriber::Subscribe(Kind kind, std::string_view name) {
  const std::lock_guard lock(mutex_);
  Outlet::SubscriberEntry* entry = AddEntry(kind, name);
  if (entry == nullptr) return;
  const Registry::Place place = outlet_->registry_.Enter(kind, name, outlet_->mailbox_);
  std::vector<Outlet::Hearer>& hearers = outlet_->topics_[place.topic];
  *entry = {.topic = place.topic, .index = hearers.size(), .heard = place.heard, .counted = true};
  hearers.push_back({this, entry});
  CountEntries(kind, BytesOf(name));
}

// In this order: whoever was told that this client gets a message is right, and none comes after
// the answer to UNSUBSCRIBE.
void Subscriber::Unsubscribe(Kind kind, std::string_view name) {
  if (entries_ == nullptr) return;
  Entries& entries = (*entries_)[static_cast<size_t>(kind)];
  const auto found = entries.find(name);
  if (found == entries.end()) return;
  const std::string_view names[] = {name};
  PrepareToLeave(kind, names);
  GiveUp(found->second);
  const std::lock_guard lock(mutex_);
  entries.erase(found);
  CountEntries(kind, -BytesOf(name));
}

void Subscriber::PrepareToLeave(Kind kind, std::span<const std::string_view> names) {
  if (entries_ == nullptr) return;
  bool counted = false;
  {
    const std::lock_guard lock(mutex_);
    for (const std::string_view name : names) {
      Entries& entries = (*entries_)[static_cast<size_t>(kind)];
      const auto found = entries.find(name);
      if (found == entries.end()) continue;
      counted |= found->second.counted;
      UncountEntry(kind, name, found->second);
    }
  }
  if (counted) CatchUp();
}

// Takes its messages out of turn: all of them, so that their order stays.
void Subscriber::CatchUp() {
  std::unordered_map<uint64_t, Outlet::SubscriberEntry*> mine;
  outlet_->ForEachWaiting([&](const mail::Letter& letter) {
    if (letter.kind != mail::Letter::Kind::kMessage) return;
    if (mine.empty()) {
      for (Entries& entries : *entries_) {
        for (auto& [name, entry] : entries) mine.emplace(entry.topic, &entry);
      }
    }
    const auto found = mine.find(letter.topic);
    if (found == mine.end() || found->second->heard >= letter.number) return;
    found->second->heard = letter.number;
    JoinedText text({&letter, 1});
    Hear(text, letter.log_position);
  });
}

// The last of the topic's list takes its place.
void Subscriber::GiveUp(const Outlet::SubscriberEntry& entry) {
  const auto topic = outlet_->topics_.find(entry.topic);
  HF_CHECK(topic != outlet_->topics_.end());
  std::vector<Outlet::Hearer>& hearers = topic->second;
  HF_CHECK(entry.index < hearers.size() && hearers[entry.index].subscriber == this);
  hearers.back().entry->index = entry.index;
  hearers[entry.index] = hearers.back();
  hearers.pop_back();
  if (hearers.empty()) outlet_->topics_.erase(topic);
}

void Subscriber::Leave() {
  if (entries_ == nullptr) return;
  Uncount();
  for (size_t i = 0; i < kKinds; ++i) {
    for (const auto& [name, entry] : (*entries_)[i]) GiveUp(entry);
    counts_[i].store(0, std::memory_order_relaxed);
  }
  const std::lock_guard lock(mutex_);
  entries_.reset();
  bytes_.store(0, std::memory_order_relaxed);
}

void Subscriber::Uncount() {
  const std::lock_guard lock(mutex_);
  if (entries_ == nullptr) return;
  for (const Kind kind : kEveryKind) {
    for (auto& [name, entry] : (*entries_)[static_cast<size_t>(kind)])
      UncountEntry(kind, name, entry);
  }
}

std::vector<std::string> Subscriber::Names(Kind kind) const {
  std::vector<std::string> names;
  const std::lock_guard lock(mutex_);
  if (entries_ == nullptr) return names;
  for (const auto& [name, entry] : (*entries_)[static_cast<size_t>(kind)]) names.push_back(name);
  return names;
}

}  // namespace holdfast::pubsub
