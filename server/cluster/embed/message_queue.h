// The messages that a session has received while it waited for replies, and the errors that tell
// of lost messages. One thread uses it at a time.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "holdfast/reply.h"

namespace holdfast::cluster {

class MessageQueue {
 public:
  // Once the queue has overflowed, it drops messages until AddError is called.
  void Add(Reply message) {
    overflowed_ = overflowed_ || bytes_ > kMaxBytes;
    if (!overflowed_) Append(std::move(message));
  }
  void AddError(Reply error) {
    overflowed_ = false;
    Append(std::move(error));
  }
  std::optional<Reply> Take() {
    if (messages_.empty()) return std::nullopt;
    Reply message = std::move(messages_.front());
    messages_.pop_front();
    bytes_ -= BytesOf(message);
    return message;
  }
  bool empty() const { return messages_.empty(); }
  bool overflowed() const { return overflowed_; }

 private:
  static constexpr size_t kMaxBytes = size_t{32} << 20;

  static size_t BytesOf(const Reply& reply) {
    size_t bytes = sizeof(Reply) + reply.text.size();
    for (const Reply& element : reply.elements) bytes += BytesOf(element);
    return bytes;
  }
  void Append(Reply message) {
    bytes_ += BytesOf(message);
    messages_.push_back(std::move(message));
  }

  std::deque<Reply> messages_;
  size_t bytes_ = 0;
  bool overflowed_ = false;
};

}  // namespace holdfast::cluster
