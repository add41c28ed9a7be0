// Tells publishers which threads have subscribers of a channel or pattern, and how many. Each
// thread knows which of its clients those are (subscriber.h). So a message is put into one mailbox
// per thread, however many subscribers the thread has.
//
// Each store has one, and any thread may call it. Its lock is held while a message is put into the
// mailboxes, so all threads receive all messages in the same order. The lock is taken after those
// of shards, which a publisher may hold, and before those of mailboxes. Nothing here can fail.
#pragma once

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

// What is subscribed to: each kind has names of its own. Who publishes names a channel.
enum class Kind : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr Kind kEveryKind[] = {Kind::kChannel, Kind::kPattern, Kind::kShardChannel};
inline constexpr size_t kKinds = std::size(kEveryKind);

class Registry {
 public:
  Registry() = default;
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;

  // Tells all who hear the channel, by itself or by a pattern; returns how many those are. What
  // they hear may be shown once the log has reached `log_position`: the newest that the publisher
  // has seen. The caller sends `wakeups` as soon as it holds no lock.
  size_t Publish(Kind kind, std::string_view channel, std::string_view payload,
                 uint64_t log_position, mail::Wakeups& wakeups);
  // How many Publish would tell now.
  size_t CountReceivers(Kind kind, std::string_view channel);
  // One relaxed load: nobody hears anything, so that there is nothing to be made up.
  bool NobodyListens() const { return topics_.load(std::memory_order_relaxed) == 0; }
  // Somebody who hears the channel is behind by more than kMostWaitingBytes: who is about to
  // publish waits. One relaxed load as long as nobody is.
  bool MustWait(Kind kind, std::string_view channel);
  static constexpr uint64_t kMostWaitingBytes = uint64_t{32} << 20;
  // It is notified when a thread that was behind has taken its messages.
  mail::WakeSignal& drained() { return drained_; }
  // A thread calls this after it has taken so many bytes out of its mailbox.
  void NoteTaken(uint64_t bytes) {
    if (bytes > kMostWaitingBytes) drained_.Notify();
  }

  // By outlets. What the topic is called in letters, and the number of the newest message that a
  // new subscriber is not to hear.
  struct Place {
    uint64_t topic = 0;
    uint64_t heard = 0;
  };
  Place Enter(Kind kind, std::string_view name, const std::shared_ptr<mail::Mailbox>& mailbox);
  void Leave(Kind kind, std::string_view name, const mail::Mailbox& mailbox);

  // Channels that somebody subscribes to, patterns aside, or patterns.
  size_t Count(Kind kind);
  size_t CountSubscribers(Kind kind, std::string_view name);
  // Names that match `pattern`, or all, in no order.
  std::vector<std::string> Names(Kind kind, std::optional<std::string_view> pattern);

  // What long messages take, which all who hear them share: they are kept once.
  uint64_t SharedBytes();

  // By how much that has grown since the last call. Each caller reports what it gets.
  int64_t TakeGrowth();
  // A long text that somebody has made of messages, to be counted with them.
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

  std::mutex mutex_;
  std::array<Topics, kKinds> topics_of_;  // under mutex_, as are the next
  uint64_t next_topic_ = 1;
  uint64_t newest_message_ = 0;
  std::vector<BlockRef> shared_;  // long messages that somebody may still have
  int64_t shared_bytes_ = 0;
  int64_t reported_bytes_ = 0;
  std::atomic<size_t> topics_{0};
  std::atomic<bool> somebody_is_behind_{false};
  mail::WakeSignal drained_;
};

}  // namespace holdfast::pubsub
