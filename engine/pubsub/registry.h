// Tells publishers which threads have subscribers of a channel or pattern, and how many. Each
// thread knows which of its clients those are (subscriber.h). So a message is put into one mailbox
// per thread, however many subscribers the thread has.
//
// Each store has one, and any thread may call it. Its lock is held while a message is put into the
// mailboxes, so all threads receive all messages in the same order. The lock is taken after those
// of shards, which a publisher may hold, and before those of mailboxes. Nothing here can fail.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/mail/wake_signal.h"
#include "holdfast/text.h"

namespace holdfast::pubsub {

// Each kind of subscription has its own namespace. A publisher never uses kPattern.
enum class Kind : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr Kind kEveryKind[] = {Kind::kChannel, Kind::kPattern, Kind::kShardChannel};
inline constexpr size_t kKinds = std::size(kEveryKind);

class Registry {
 public:
  Registry() = default;
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;

  // Queues the message for the subscribers of the channel and of matching patterns, and returns
  // their number. Clients may see it once the log has reached `log_position`, which is the newest
  // position that the publisher has seen. The caller sends `wakeups` after releasing its locks.
  size_t Publish(Kind kind, std::string_view channel, std::string_view payload,
                 uint64_t log_position, mail::Wakeups& wakeups);
  // Returns the number of subscribers of the channel and of matching patterns.
  size_t CountReceivers(Kind kind, std::string_view channel);
  // Returns true if there are no subscriptions, so that the caller need not build a message. It
  // costs one relaxed atomic load.
  bool NobodyListens() const { return topics_.load(std::memory_order_relaxed) == 0; }
  // Returns true if a publisher must wait, because a receiving thread is more than
  // kMostWaitingBytes behind. It costs one relaxed atomic load while no thread is that far behind.
  bool MustWait(Kind kind, std::string_view channel);
  static constexpr uint64_t kMostWaitingBytes = uint64_t{32} << 20;
  // An embedded subscriber loses its subscriptions once its unread messages take more than this.
  uint64_t most_unread_bytes() const { return most_unread_bytes_.load(std::memory_order_relaxed); }
  void LimitUnreadBytes(uint64_t bytes) {
    most_unread_bytes_.store(std::min(bytes, kMostWaitingBytes), std::memory_order_relaxed);
  }
  // It is notified when a thread that was behind has taken its messages.
  mail::WakeSignal& drained() { return drained_; }
  // A thread calls this after it has taken so many bytes out of its mailbox.
  void NoteTaken(uint64_t bytes) {
    if (bytes > kMostWaitingBytes) drained_.Notify();
  }

  // Enter adds a subscriber and returns this, and Leave removes one. `topic` is the ID by which
  // messages name the channel or pattern. `heard` is the number of the newest message so far, and
  // the new subscriber must receive only later ones.
  struct Place {
    uint64_t topic = 0;
    uint64_t heard = 0;
  };
  Place Enter(Kind kind, std::string_view name, const std::shared_ptr<mail::Mailbox>& mailbox);
  void Leave(Kind kind, std::string_view name, const mail::Mailbox& mailbox);

  // Returns how many channels or patterns of this kind have at least one subscriber.
  size_t Count(Kind kind);
  size_t CountSubscribers(Kind kind, std::string_view name);
  // Returns the names that match `pattern`, or all names if there is none, in no particular order.
  std::vector<std::string> Names(Kind kind, std::optional<std::string_view> pattern);

  // Returns the memory that long messages use. Their receivers share one copy, which counts once.
  uint64_t SharedBytes();

  // Returns the change of SharedBytes since the last call, which the caller must account for.
  int64_t TakeGrowth();
  // Adds a long text that the caller has built from messages to SharedBytes.
  void Share(const BlockRef& text);

 private:
  struct Hearers {
    std::shared_ptr<mail::Mailbox> mailbox;
    size_t subscribers = 0;
  };
  struct Topic {
    uint64_t id = 0;
    std::vector<Hearers> hearers;
    size_t subscribers() const;
  };
  using Topics = std::unordered_map<std::string, Topic, TextHash, std::equal_to<>>;

  Topics& Of(Kind kind) { return topics_of_[static_cast<size_t>(kind)]; }
  template <typename Visit>
  void ForEachMatch(Kind kind, std::string_view channel, const Visit& visit);
  size_t Tell(const Topic& topic, const BlockRef& text, uint64_t log_position,
              mail::Wakeups& wakeups);
  void CountShared(const BlockRef& text);
  void ForgetUnshared();

  std::mutex mutex_;  // It guards the members from topics_of_ to reported_bytes_.
  std::array<Topics, kKinds> topics_of_;
  uint64_t next_topic_ = 1;
  uint64_t newest_message_ = 0;
  std::vector<BlockRef> shared_;  // Receivers may still refer to these long messages.
  int64_t shared_bytes_ = 0;
  int64_t reported_bytes_ = 0;
  std::atomic<size_t> topics_{0};
  std::atomic<uint64_t> most_unread_bytes_{kMostWaitingBytes};
  std::atomic<bool> somebody_is_behind_{false};
  mail::WakeSignal drained_;
};

}  // namespace holdfast::pubsub
