// The receiving side of pub/sub. Each thread or embedded session has an Outlet, which passes the
// messages in its mailbox to the clients that subscribe to the topic. A client has a Subscriber.
//
// Only their own thread uses them, except where noted. Nothing here can fail.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/pubsub/message_text.h"
#include "engine/pubsub/registry.h"
#include "holdfast/text.h"

namespace holdfast::pubsub {

class Subscriber;

class Outlet {
 public:
  Outlet(Registry& registry, std::shared_ptr<mail::Mailbox> mailbox)
      : registry_(registry), mailbox_(std::move(mailbox)) {}
  virtual ~Outlet() = default;
  Outlet(const Outlet&) = delete;
  Outlet& operator=(const Outlet&) = delete;

  // Messages of one topic, to all who hear it. Returns the bytes that they got together.
  uint64_t Deliver(std::span<const mail::Letter> messages);

 protected:
  // Letters that have arrived and not been worked off, oldest first.
  virtual void ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) = 0;

 private:
  friend class Subscriber;
  // A subscriber's place in a topic, as it knows it by itself.
  struct SubscriberEntry {
    uint64_t topic = 0;
    size_t index = 0;      // in the topic's list
    uint64_t heard = 0;    // newer messages are for it
    bool counted = false;  // by the registry; under the subscriber's mutex
  };
  struct Hearer {
    Subscriber* subscriber;
    SubscriberEntry* entry;
  };

  uint64_t DeliverOne(const std::vector<Hearer>& hearers, const mail::Letter& message);

  Registry& registry_;
  const std::shared_ptr<mail::Mailbox> mailbox_;
  std::unordered_map<uint64_t, std::vector<Hearer>> topics_;
};

class Subscriber {
 public:
  explicit Subscriber(Outlet& outlet) : outlet_(&outlet) {}
  virtual ~Subscriber();
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;

  // It hears what is published from now on. Nothing happens if it does already.
  void Subscribe(Kind kind, std::string_view name);
  // What was published until now it has got when this returns, and then it hears no more of it.
  void Unsubscribe(Kind kind, std::string_view name);
  // Before that is called for each of many names: what waits is then looked at once for all.
  void PrepareToLeave(Kind kind, std::span<const std::string_view> names);
  // Of everything, on its way out: what has not been worked off is lost.
  void Leave();
  // Any thread, as for the next. It has been disconnected and leaves soon: nobody who publishes
  // counts it any more.
  void Uncount();
  std::vector<std::string> Names(Kind kind) const;
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }  // that its names take
  size_t count(Kind kind) const {
    return counts_[static_cast<size_t>(kind)].load(std::memory_order_relaxed);
  }
  size_t total() const {
    size_t total = 0;
    for (const Kind kind : kEveryKind) total += count(kind);
    return total;
  }

 protected:
  // It must have no subscriptions.
  void SetOutlet(Outlet& outlet) { outlet_ = &outlet; }
  // They may be shown once the log has reached `log_position`.
  virtual void Hear(JoinedText& messages, uint64_t log_position) = 0;

 private:
  friend class Outlet;
  using Entries =
      std::unordered_map<std::string, Outlet::SubscriberEntry, TextHash, std::equal_to<>>;
  // Under the mutex, as the next. Null: it had one.
  Outlet::SubscriberEntry* AddEntry(Kind kind, std::string_view name);
  void UncountEntry(Kind kind, std::string_view name, Outlet::SubscriberEntry& entry);
  void CatchUp();
  void GiveUp(const Outlet::SubscriberEntry& entry);
  void CountEntries(Kind kind, int64_t more_bytes);

  Outlet* outlet_;
  // Held by its thread to add and remove entries, by others to see them; before that of the
  // registry.
  mutable std::mutex mutex_;
  // Null until it subscribes for the first time: most clients never do.
  std::unique_ptr<std::array<Entries, kKinds>> entries_;
  std::array<std::atomic<uint32_t>, kKinds> counts_{};
  std::atomic<uint64_t> bytes_{0};
};

// Null: the session cannot subscribe.
inline bool Hears(const Subscriber* subscriber) {
  return subscriber != nullptr && subscriber->total() > 0;
}

}  // namespace holdfast::pubsub
