// Stands in for a thread of subscribers, without sockets. It processes the messages in its mailbox
// only when the test tells it to.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/pubsub/message_text.h"
#include "engine/pubsub/subscriber.h"

namespace holdfast::pubsub {

class SilentMailbox final : public mail::Mailbox {
 public:
  void Wake() override { ++wakeups; }
  int wakeups = 0;
};

class HearingThread final : public Outlet {
 public:
  explicit HearingThread(Registry& registry)
      : HearingThread(registry, std::make_shared<SilentMailbox>()) {}

  void WorkOff() {
    TakeLetters();
    for (const mail::Letter& letter : std::exchange(waiting_, {})) Deliver({&letter, 1});
  }
  SilentMailbox& mailbox() { return *mailbox_; }
  int looks = 0;  // at all that waits

 private:
  HearingThread(Registry& registry, std::shared_ptr<SilentMailbox> mailbox)
      : Outlet(registry, mailbox), mailbox_(std::move(mailbox)) {}
  void TakeLetters() {
    std::vector<mail::Letter> letters;
    mailbox_->Take(letters);
    for (mail::Letter& letter : letters) waiting_.push_back(std::move(letter));
  }
  void ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) override {
    TakeLetters();
    ++looks;
    for (const mail::Letter& letter : waiting_) visit(letter);
  }

  const std::shared_ptr<SilentMailbox> mailbox_;
  std::deque<mail::Letter> waiting_;
};

class Listener final : public Subscriber {
 public:
  explicit Listener(Outlet& outlet) : Subscriber(outlet) {}
  ~Listener() override { Leave(); }
  // What came since the last call, each as "message,channel,payload".
  std::vector<std::string> Heard() { return std::exchange(heard_, {}); }
  uint64_t log_position = 0;

 private:
  void Hear(JoinedText& messages, uint64_t position) override {
    std::string line;
    for (const std::string& part : PartsOf(messages.For(2)->view()))
      line += (line.empty() ? "" : ",") + part;
    heard_.push_back(line);
    log_position = position;
  }
  std::vector<std::string> heard_;
};

}  // namespace holdfast::pubsub
