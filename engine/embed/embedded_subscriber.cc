#include "engine/embed/embedded_subscriber.h"

#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace holdfast {

void EmbeddedSubscriber::TakeLetters() {
  std::vector<mail::Letter> letters;
  bell_->Take(letters);
  std::ranges::move(letters, std::back_inserter(letters_));
}

void EmbeddedSubscriber::Hear(pubsub::JoinedText& messages, uint64_t log_position) {
  Message message;
  message.log_position = log_position;
  message.reply.type = Reply::Type::kPush;
  for (std::string& part : pubsub::PartsOf(messages.For(2)->view())) {
    Reply& element = message.reply.elements.emplace_back();
    element.type = Reply::Type::kBulkString;
    element.text = std::move(part);
  }
  heard_.push_back(std::move(message));
}

void EmbeddedSubscriber::ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) {
  TakeLetters();
  for (const mail::Letter& letter : letters_) visit(letter);
}

std::optional<EmbeddedSubscriber::Message> EmbeddedSubscriber::Next(
    std::optional<std::chrono::steady_clock::time_point> until) {
  while (true) {
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return std::nullopt;
      // Letters that are taken no longer count towards the mailbox's limit, so they are taken only
      // when the earlier ones are gone.
      while (heard_.empty()) {
        if (letters_.empty()) TakeLetters();
        if (letters_.empty()) break;
        const mail::Letter letter = std::move(letters_.front());
        letters_.pop_front();
        Deliver({&letter, 1});
      }
      if (!heard_.empty()) {
        Message next = std::move(heard_.front());
        heard_.pop_front();
        return next;
      }
    }
    const bool over = until && std::chrono::steady_clock::now() >= *until;
    if (bell_->overflowed() || over) return std::nullopt;
    if (bell_->Rest()) bell_->Await(until);
  }
}

bool EmbeddedSubscriber::Lost() {
  const std::lock_guard lock(mutex_);
  if (closed_ || !bell_->overflowed()) return false;
  Leave();
  bell_->ForgetOverflow();
  return true;
}

void EmbeddedSubscriber::UpdateDescriptor() {
  const std::lock_guard lock(mutex_);
  if (!closed_ && heard_.empty() && letters_.empty()) {
    bell_->ClearDescriptor();
    if (bell_->Rest() && !bell_->overflowed()) return;
  }
  bell_->Wake();
}

void EmbeddedSubscriber::Close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    Leave();
  }
  bell_->Wake();
}

}  // namespace holdfast
