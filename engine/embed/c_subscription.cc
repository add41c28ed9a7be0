// Implements the subscriptions of holdfast/c.h with holdfast/subscription.h.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/embed/c_guard.h"
#include "engine/embed/c_handles.h"
#include "holdfast/c.h"
#include "holdfast/result.h"
#include "holdfast/subscription.h"

// It does not refer to its hf_db, so it may outlive it.
struct hf_subscription {
  std::unique_ptr<holdfast::Subscription> subscription;
  holdfast::Message newest = {};
  hf_message view = {};  // It points into `newest`.
};

namespace holdfast {
namespace {

std::unexpected<Error> NullArgumentError() {
  return MakeError(ErrorCode::kInvalidArgument, "a required argument is NULL");
}

Result<std::vector<std::string>> CopyNames(const hf_names& list) {
  std::vector<std::string> names;
  for (size_t i = 0; i < list.count; ++i) {
    if (list.names == nullptr || list.names[i] == nullptr) return NullArgumentError();
    if (list.lengths == nullptr) {
      names.emplace_back(list.names[i]);
    } else {
      names.emplace_back(list.names[i], list.lengths[i]);
    }
  }
  return names;
}

Result<std::unique_ptr<Subscription>> SubscribeFromC(hf_db* db, const hf_subscribe_options* given) {
  if (db == nullptr || given == nullptr) return NullArgumentError();
  if (given->size < sizeof(hf_subscribe_options))
    return MakeError(ErrorCode::kInvalidArgument, "size must be sizeof(hf_subscribe_options)");
  SubscribeOptions options;
  options.channels = HF_TRY(CopyNames(given->channels));
  options.patterns = HF_TRY(CopyNames(given->patterns));
  options.shard_channels = HF_TRY(CopyNames(given->shard_channels));
  return db->db->Subscribe(options);
}

// Returns null if no message has arrived.
Result<const hf_message*> NextForC(hf_subscription& handle, int64_t timeout_ms) {
  auto message = HF_TRY(handle.subscription->Next(std::chrono::milliseconds(timeout_ms)));
  if (!message) return nullptr;
  const Message& newest = handle.newest = *std::move(message);
  handle.view = {.channel = newest.channel.c_str(),
                 .channel_length = newest.channel.size(),
                 .pattern = newest.pattern.c_str(),
                 .pattern_length = newest.pattern.size(),
                 .payload = newest.payload.c_str(),
                 .payload_length = newest.payload.size()};
  return &handle.view;
}

}  // namespace
}  // namespace holdfast

extern "C" {

hf_subscription* hf_subscribe(hf_db* db, const hf_subscribe_options* options, char** error) {
  const auto subscribe = [&]() -> hf_subscription* {
    auto subscription = holdfast::SubscribeFromC(db, options);
    if (subscription) return new hf_subscription{.subscription = *std::move(subscription)};
    holdfast::SetError(error, subscription.error().message);
    return nullptr;
  };
  return holdfast::CatchExceptions(error, subscribe, [] { return nullptr; });
}

int hf_subscription_next(hf_subscription* subscription, int64_t timeout_ms,
                         const hf_message** message, char** error) {
  if (message != nullptr) *message = nullptr;
  const auto next = [&] {
    const auto found = subscription != nullptr && message != nullptr
                           ? holdfast::NextForC(*subscription, timeout_ms)
                           : holdfast::NullArgumentError();
    if (!found) {
      holdfast::SetError(error, found.error().message);
      return -1;
    }
    if (message != nullptr) *message = *found;
    return *found != nullptr ? 1 : 0;
  };
  return holdfast::CatchExceptions(error, next, [] { return -1; });
}

int hf_subscription_descriptor(hf_subscription* subscription) {
  if (subscription == nullptr) return -1;
  return holdfast::CatchExceptions(
      nullptr, [subscription] { return subscription->subscription->descriptor(); },
      [] { return -1; });
}

void hf_subscription_free(hf_subscription* subscription) { delete subscription; }

}  // extern "C"
