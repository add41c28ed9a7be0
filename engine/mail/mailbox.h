// Queues the messages that other threads send to the clients of one thread, in a single order.
//
// Any thread may call Put while it holds any locks of the store. The call locks a mutex for about
// ten nanoseconds and makes no system call. If it returns true, the owner is asleep. The caller
// must then wake it right after releasing its locks, because other senders rely on that. The owner
// handles its messages strictly in order.
//
// The owner and all possible senders share the mailbox. Messages to an owner that no longer exists
// are destroyed with the mailbox. Nothing here can fail.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "holdfast/memory.h"

namespace holdfast::mail {

struct Letter {
  enum class Kind : uint8_t {
    // These kinds are addressed to one session.
    kReady,            // Its waiting command may continue, or another thread has run it.
    kPush,             // `text` is to be sent to the client between two replies.
    kClose,            // The connection is to be closed at once.
    kCloseAfterReply,  // The connection is to be closed after the current reply has been sent.
    // These are for client-side caching (CLIENT TRACKING). In the first three, `text` names the
    // keys to invalidate. If it is null, all keys are invalid.
    kStale,
    kStaleByItself,   // The session's own command changed the keys, so this follows its reply.
    kStaleOfOther,    // Another client redirects its invalidations to this session.
    kRedirectBroken,  // The target of the redirection, whose client ID is `topic`, is gone.
    // These kinds are addressed to the thread.
    kLogProgress,  // The log has advanced, so replies that wait for it may be ready to send.
    kRetry,        // A condition that parked commands wait for has changed.
    kMessage,      // `text` is to be sent to the subscribers of `topic`. See engine/pubsub.
  };
  Kind kind{};
  uint64_t session = 0;
  uint64_t topic = 0;
  uint64_t number = 0;        // Each published message has a higher number than the previous one.
  uint64_t log_position = 0;  // The client may see the contents once the log has reached this.
  BlockRef text = {};         // All receivers share this block.
};

class Mailbox {
 public:
  // Pass true if the owner might never take its messages. Publishers then do not wait for it, and
  // the mailbox overflows instead.
  explicit Mailbox(bool may_be_forgotten = false) : may_be_forgotten_(may_be_forgotten) {}
  virtual ~Mailbox() = default;
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // Returns true if the caller must wake the owner after it has released its locks.
  [[nodiscard]] bool Put(Letter letter) {
    {
      const std::lock_guard lock(mutex_);
      waiting_bytes_.store(waiting_bytes() + sizeof(Letter) + (letter.text ? letter.text->size : 0),
                           std::memory_order_relaxed);
      letters_.push_back(std::move(letter));
      filled_.store(true, std::memory_order_seq_cst);
    }
    return !attended_.exchange(true, std::memory_order_seq_cst);
  }
  // Wakes the owner. Most implementations make a system call.
  virtual void Wake() = 0;
  // Queues the message and wakes the owner if necessary. The caller holds no lock of the store.
  void Send(Letter letter) {
    if (Put(std::move(letter))) Wake();
  }

  // Returns the total size of the messages that the owner has not taken yet.
  uint64_t waiting_bytes() const { return waiting_bytes_.load(std::memory_order_relaxed); }
  // Returns true if the mailbox may overflow, and this call or an earlier one has found more than
  // `most_bytes` in it. The caller then drops its message, and the owner sees overflowed().
  bool Overflows(uint64_t most_bytes) {
    if (!may_be_forgotten_) [[likely]]
      return false;
    if (waiting_bytes() > most_bytes) overflowed_.store(true, std::memory_order_relaxed);
    return overflowed();
  }
  bool overflowed() const { return overflowed_.load(std::memory_order_relaxed); }

  // Only the owner calls the remaining functions.
  bool Empty() const { return !filled_.load(std::memory_order_relaxed); }
  // Clears the overflow after all subscriptions have ended, so that new ones receive messages.
  void ForgetOverflow() { overflowed_.store(false, std::memory_order_relaxed); }
  // Moves all messages to `letters`, oldest first, and returns their total size. `letters` must be
  // empty, and the mailbox reuses its capacity.
  uint64_t Take(std::vector<Letter>& letters) {
    const std::lock_guard lock(mutex_);
    letters.swap(letters_);
    filled_.store(false, std::memory_order_relaxed);
    const uint64_t bytes = waiting_bytes();
    waiting_bytes_.store(0, std::memory_order_relaxed);
    return bytes;
  }
  // Marks the owner as awake. It polls the mailbox until it calls Rest, so senders do not wake it.
  void Attend() { attended_.store(true, std::memory_order_relaxed); }
  // Marks the owner as asleep, so that the next sender wakes it. Returns false if a message is
  // already waiting, in which case the owner must take it instead of sleeping.
  [[nodiscard]] bool Rest() {
    attended_.store(false, std::memory_order_seq_cst);
    return !filled_.load(std::memory_order_seq_cst);
  }

 private:
  const bool may_be_forgotten_;
  std::atomic<bool> overflowed_{false};
  std::mutex mutex_;
  std::vector<Letter> letters_;  // It is guarded by mutex_.
  std::atomic<uint64_t> waiting_bytes_{0};
  std::atomic<bool> filled_{false};    // It is true while letters_ is not empty.
  std::atomic<bool> attended_{false};  // The owner is awake, or a sender is going to wake it.
};

// Collects the mailboxes whose owners must be woken after all locks have been released. One thread
// uses it.
class Wakeups {
 public:
  Wakeups() = default;
  ~Wakeups() { Send(); }
  Wakeups(const Wakeups&) = delete;
  Wakeups& operator=(const Wakeups&) = delete;

  void Add(std::shared_ptr<Mailbox> mailbox) { asleep_.push_back(std::move(mailbox)); }
  void Send() {
    for (const auto& mailbox : asleep_) mailbox->Wake();
    asleep_.clear();
  }

 private:
  std::vector<std::shared_ptr<Mailbox>> asleep_;
};

}  // namespace holdfast::mail
