#include "server/net/inbox.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::server {
namespace {

constexpr uint64_t kDeliveredPerTurn = uint64_t{64} << 20;
constexpr uint64_t kLettersPerTurn = 10'000;
constexpr size_t kJoinedBytes = 64 << 10;
constexpr size_t kKeptLetters = 4096;

}  // namespace

void Inbox::Read(const Visitor& handle) {
  uint64_t delivered = 0;
  uint64_t others = 0;
  while (HasLetters() && delivered < kDeliveredPerTurn && others < kLettersPerTurn) {
    if (next_ == letters_.size()) TakeLetters();
    HF_DCHECK(next_ < letters_.size());
    if (letters_[next_].kind == mail::Letter::Kind::kMessage) {
      delivered += DeliverMessages();
    } else {
      const mail::Letter letter = std::move(letters_[next_++]);
      handle(letter);
      ++others;
    }
  }
}

void Inbox::ForEachWaiting(const Visitor& visit) {
  if (!source_->Empty()) TakeLetters();
  for (size_t i = next_; i < letters_.size(); ++i) visit(letters_[i]);
}

void Inbox::TakeLetters() {
  if (next_ == letters_.size()) {
    letters_.clear();
    next_ = 0;
    if (letters_.capacity() > kKeptLetters) std::vector<mail::Letter>().swap(letters_);
    return publishers_.NoteTaken(source_->Take(letters_));
  }
  std::vector<mail::Letter> newer;
  publishers_.NoteTaken(source_->Take(newer));
  std::ranges::move(newer, std::back_inserter(letters_));
}

// Consecutive messages with the same topic and log position are delivered together, so that each
// subscriber's output is appended to once.
uint64_t Inbox::DeliverMessages() {
  const size_t first = next_;
  const mail::Letter& model = letters_[first];
  size_t bytes = 0;
  const auto joins = [&](const mail::Letter& letter) {
    return letter.kind == model.kind && letter.topic == model.topic &&
           letter.log_position == model.log_position && bytes < kJoinedBytes;
  };
  while (next_ < letters_.size() && joins(letters_[next_])) bytes += letters_[next_++].text->size;
  HF_DCHECK(next_ > first);
  const std::span messages = std::span(letters_).subspan(first, next_ - first);
  const uint64_t delivered = Deliver(messages);
  for (mail::Letter& message : messages) message.text.Reset();
  return delivered;
}

}  // namespace holdfast::server
