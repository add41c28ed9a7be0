// Receives pub/sub messages in a program that embeds a store.
//
//   auto subscription = db.Subscribe({.channels = {"news"}, .patterns = {"alerts:*"}});
//   if (!subscription) return Fail(subscription.error().message);
//   auto message = (*subscription)->Next(std::chrono::seconds(1));
//   if (message && *message) Show((*message)->channel, (*message)->payload);
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/db.h"
#include "holdfast/result.h"

namespace holdfast {

// At least one of the lists must have an entry.
struct SubscribeOptions {
  std::vector<std::string> channels = {};        // These are as for SUBSCRIBE.
  std::vector<std::string> patterns = {};        // These are as for PSUBSCRIBE.
  std::vector<std::string> shard_channels = {};  // These are as for SSUBSCRIBE.
};

struct Message {
  std::string channel;
  std::string pattern;  // It is empty unless a pattern matched the channel.
  std::string payload;
};

// One thread at a time may use a subscription. Its destructor unsubscribes. It may outlive its Db.
class Subscription {
 public:
  virtual ~Subscription() = default;

  // Returns the oldest message that has not been returned yet, or nothing if none arrives within
  // the timeout. A negative timeout waits indefinitely.
  //
  // It fails with kUnavailable once the store is closed, and in a forked child. Publishers never
  // wait for a subscription: if more than 32 MB of messages pile up, the later ones are dropped,
  // and it fails with kNoSpace after it has returned the earlier ones. Every error is permanent.
  virtual Result<std::optional<Message>> Next(std::chrono::milliseconds timeout) = 0;

  // Returns a file descriptor for poll, epoll or an event loop. It is readable while Next has a
  // message or an error to return, and occasionally when it has neither. The subscription owns it,
  // so do not read or close it.
  //
  // The first call creates it. The result is -1 if that fails, in a forked child, and if the Db is
  // a class of your own whose NewSession does not return the library's sessions.
  virtual int descriptor() = 0;
};

// The subscription receives every matching message that is published after this returns.
Result<std::unique_ptr<Subscription>> Subscribe(Db& db, const SubscribeOptions& options);

inline Result<std::unique_ptr<Subscription>> Db::Subscribe(const SubscribeOptions& options) {
  return holdfast::Subscribe(*this, options);
}

}  // namespace holdfast
