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
    // For one session.
    kReady,            // its command that waits may go on, or was run by somebody else
    kPush,             // `text` is to be sent, between its replies
    kClose,            // at once
    kCloseAfterReply,  // once the reply under way has been sent
    // ... that caches (CLIENT TRACKING): `text` names keys that are others now; none: all are.
    kStale,
    kStaleByItself,   // its own command did it: to be told behind the reply
    kStaleOfOther,    // another client has it told here
    kRedirectBroken,  // who was to be told, client `topic`, has gone
    // For the thread.
    kLogProgress,  // replies that wait for the log may leave
    kRetry,        // A condition that parked commands wait for has changed.
    kMessage,      // `text` is to be sent to all who hear `topic`, see engine/pubsub
  };
  Kind kind{};
  uint64_t session = 0;
  uint64_t topic = 0;
  uint64_t number = 0;        // of the message: higher for each
  uint64_t log_position = 0;  // what it brings may be shown once the log has reached this
  BlockRef text = {};         // shared by all who get it
};

class Mailbox {
 public:
  // `may_be_forgotten`: nobody can be made to wait for its owner, who perhaps never looks.
  explicit Mailbox(bool may_be_forgotten = false) : may_be_forgotten_(may_be_forgotten) {}
  virtual ~Mailbox() = default;
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // True: the caller wakes the owner when it holds no lock any more.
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
  // A system call, for most owners.
  virtual void Wake() = 0;
  // For who holds no lock of the store.
  void Send(Letter letter) {
    if (Put(std::move(letter))) Wake();
  }

  // What the letters hold that nobody has taken yet.
  uint64_t waiting_bytes() const { return waiting_bytes_.load(std::memory_order_relaxed); }
  // True: it may be forgotten, and held more than `most_bytes` at some time. What it would get is
  // to be left out from then on, and its owner sees that.
  bool Overflows(uint64_t most_bytes) {
    if (!may_be_forgotten_) [[likely]]
      return false;
    if (waiting_bytes() > most_bytes) overflowed_.store(true, std::memory_order_relaxed);
    return overflowed();
  }
  bool overflowed() const { return overflowed_.load(std::memory_order_relaxed); }

  // ---- by the owner
  bool Empty() const { return !filled_.load(std::memory_order_relaxed); }
  // It hears nothing any more: the next subscription begins anew.
  void ForgetOverflow() { overflowed_.store(false, std::memory_order_relaxed); }
  // All there are, oldest first. `letters` is empty; its room is used again. Returns their bytes.
  uint64_t Take(std::vector<Letter>& letters) {
    const std::lock_guard lock(mutex_);
    letters.swap(letters_);
    filled_.store(false, std::memory_order_relaxed);
    const uint64_t bytes = waiting_bytes();
    waiting_bytes_.store(0, std::memory_order_relaxed);
    return bytes;
  }
  // From here to Rest nobody need wake the owner: it looks by itself.
  void Attend() { attended_.store(true, std::memory_order_relaxed); }
  // Whoever puts a letter in from now on wakes it. False: there is one already, so look again.
  [[nodiscard]] bool Rest() {
    attended_.store(false, std::memory_order_seq_cst);
    return !filled_.load(std::memory_order_seq_cst);
  }

 private:
  const bool may_be_forgotten_;
  std::atomic<bool> overflowed_{false};
  std::mutex mutex_;
  std::vector<Letter> letters_;  // under mutex_
  std::atomic<uint64_t> waiting_bytes_{0};
  std::atomic<bool> filled_{false};    // whether there are any
  std::atomic<bool> attended_{false};  // the owner is awake, or somebody wakes it
};

// Owners who have to be woken once no lock is held any more. Used by one thread.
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
