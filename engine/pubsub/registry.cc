#include "engine/pubsub/registry.h"

#include <algorithm>
#include <utility>

#include "engine/pubsub/message_text.h"
#include "holdfast/check.h"
#include "holdfast/glob.h"

namespace holdfast::pubsub {

size_t Registry::Topic::subscribers() const {
  size_t count = 0;
  for (const Hearers& at : hearers) count += at.subscribers;
  return count;
}

// The topic of the channel itself, then the patterns that match it.
template <typename Visit>
void Registry::ForEachMatch(Kind kind, std::string_view channel, const Visit& visit) {
  HF_DCHECK(kind != Kind::kPattern);
  Topics& named = Of(kind);
  if (const auto found = named.find(channel); found != named.end())
    visit(kind, std::string_view(), found->second);
  if (kind == Kind::kShardChannel) return;
  for (const auto& [pattern, topic] : Of(Kind::kPattern)) {
    if (GlobMatch(pattern, channel)) visit(Kind::kPattern, std::string_view(pattern), topic);
  }
}

size_t Registry::Publish(Kind kind, std::string_view channel, std::string_view payload,
                         uint64_t log_position, mail::Wakeups& wakeups) {
  if (NobodyListens()) return 0;
  size_t receivers = 0;
  const std::lock_guard lock(mutex_);
  ++newest_message_;
  ForEachMatch(kind, channel, [&](Kind heard_by, std::string_view pattern, const Topic& topic) {
    const BlockRef text = MessageText(heard_by, pattern, channel, payload);
    receivers += Tell(topic, text, log_position, wakeups);
    if (text->size >= kSharedTextBytes) CountShared(text);
  });
  return receivers;
}

size_t Registry::Tell(const Topic& topic, const BlockRef& text, uint64_t log_position,
                      mail::Wakeups& wakeups) {
  size_t receivers = 0;
  for (const Hearers& at : topic.hearers) {
    if (at.mailbox->Overflows(most_unread_bytes())) [[unlikely]]
      continue;
    if (at.mailbox->waiting_bytes() > kMostWaitingBytes) [[unlikely]]
      somebody_is_behind_.store(true, std::memory_order_relaxed);
    receivers += at.subscribers;
    const bool asleep = at.mailbox->Put({.kind = mail::Letter::Kind::kMessage,
                                         .topic = topic.id,
                                         .number = newest_message_,
                                         .log_position = log_position,
                                         .text = text});
    if (asleep) wakeups.Add(at.mailbox);
  }
  return receivers;
}

size_t Registry::CountReceivers(Kind kind, std::string_view channel) {
  if (NobodyListens()) return 0;
  size_t receivers = 0;
  const std::lock_guard lock(mutex_);
  ForEachMatch(kind, channel, [&receivers](Kind, std::string_view, const Topic& topic) {
    receivers += topic.subscribers();
  });
  return receivers;
}

bool Registry::MustWait(Kind kind, std::string_view channel) {
  if (!somebody_is_behind_.load(std::memory_order_relaxed)) [[likely]]
    return false;
  const auto behind = [](const Hearers& at) {
    return at.mailbox->waiting_bytes() > kMostWaitingBytes && !at.mailbox->overflowed();
  };
  bool must_wait = false;
  const std::lock_guard lock(mutex_);
  ForEachMatch(kind, channel, [&](Kind, std::string_view, const Topic& topic) {
    must_wait |= std::ranges::any_of(topic.hearers, behind);
  });
  if (must_wait) return true;
  const bool anybody = std::ranges::any_of(topics_of_, [&behind](const Topics& topics) {
    return std::ranges::any_of(topics, [&behind](const auto& topic) {
      return std::ranges::any_of(topic.second.hearers, behind);
    });
  });
  if (!anybody) somebody_is_behind_.store(false, std::memory_order_relaxed);
  return false;
}

Registry::Place Registry::Enter(Kind kind, std::string_view name,
                                const std::shared_ptr<mail::Mailbox>& mailbox) {
  const std::lock_guard lock(mutex_);
  Topic& topic = Of(kind).try_emplace(std::string(name)).first->second;
  if (topic.id == 0) {
    topic.id = next_topic_++;
    topics_.fetch_add(1, std::memory_order_relaxed);
  }
  const auto found = std::ranges::find(topic.hearers, mailbox, &Hearers::mailbox);
  if (found != topic.hearers.end()) {
    ++found->subscribers;
  } else {
    topic.hearers.push_back({mailbox, 1});
  }
  return {topic.id, newest_message_};
}

void Registry::Leave(Kind kind, std::string_view name, const mail::Mailbox& mailbox) {
  const std::lock_guard lock(mutex_);
  Topics& topics = Of(kind);
  const auto topic = topics.find(name);
  HF_CHECK(topic != topics.end());
  std::vector<Hearers>& hearers = topic->second.hearers;
  const auto found = std::ranges::find_if(
      hearers, [&mailbox](const Hearers& at) { return at.mailbox.get() == &mailbox; });
  HF_CHECK(found != hearers.end() && found->subscribers > 0);
  if (--found->subscribers > 0) return;
  std::swap(*found, hearers.back());
  hearers.pop_back();
  if (!hearers.empty()) return;
  topics.erase(topic);
  topics_.fetch_sub(1, std::memory_order_relaxed);
}

size_t Registry::Count(Kind kind) {
  const std::lock_guard lock(mutex_);
  return Of(kind).size();
}

size_t Registry::CountSubscribers(Kind kind, std::string_view name) {
  const std::lock_guard lock(mutex_);
  const Topics& topics = Of(kind);
  const auto found = topics.find(name);
  return found == topics.end() ? 0 : found->second.subscribers();
}

std::vector<std::string> Registry::Names(Kind kind, std::optional<std::string_view> pattern) {
  std::vector<std::string> names;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, topic] : Of(kind)) {
    if (!pattern || GlobMatch(*pattern, name)) names.push_back(name);
  }
  return names;
}

// ---- memory of long messages: counted here, once, while anybody else has them

void Registry::Share(const BlockRef& text) {
  const std::lock_guard lock(mutex_);
  CountShared(text);
}

void Registry::CountShared(const BlockRef& text) {
  shared_bytes_ += static_cast<int64_t>(text->AllocatedBytes());
  shared_.push_back(text);
}

// What nobody else has any more.
void Registry::ForgetUnshared() {
  std::erase_if(shared_, [this](const BlockRef& text) {
    if (text->Shared()) return false;
    shared_bytes_ -= static_cast<int64_t>(text->AllocatedBytes());
    return true;
  });
}

uint64_t Registry::SharedBytes() {
  const std::lock_guard lock(mutex_);
  ForgetUnshared();
  return static_cast<uint64_t>(shared_bytes_);
}

int64_t Registry::TakeGrowth() {
  const std::lock_guard lock(mutex_);
  ForgetUnshared();
  return shared_bytes_ - std::exchange(reported_bytes_, shared_bytes_);
}

}  // namespace holdfast::pubsub
