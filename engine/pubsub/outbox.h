// Holds the messages that a transaction has published until it is in the log. They are then
// delivered with its log position. The count that PUBLISH returned does not reflect clients that
// subscribe or unsubscribe meanwhile. An Executor owns it, and only its thread uses it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/pubsub/registry.h"

namespace holdfast::pubsub {

class Outbox {
 public:
  bool Empty() const { return messages_.empty(); }
  void Add(Kind kind, std::string_view channel, std::string_view payload) {
    messages_.push_back({kind, std::string(channel), std::string(payload)});
  }
  // Under the locks of what was changed, once that is appended.
  void Deliver(Registry& registry, uint64_t log_position, mail::Wakeups& wakeups) {
    for (const Message& message : messages_)
      registry.Publish(message.kind, message.channel, message.payload, log_position, wakeups);
    messages_.clear();
  }

 private:
  struct Message {
    Kind kind;
    std::string channel;
    std::string payload;
  };
  std::vector<Message> messages_;
};

}  // namespace holdfast::pubsub
