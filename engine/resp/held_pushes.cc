#include "engine/resp/held_pushes.h"

#include <utility>

#include "engine/resp/stale_text.h"

namespace holdfast::server {

void HeldPushes::WriteInvalidation(const mail::Letter& letter, bool reply_is_pending) {
  using Kind = mail::Letter::Kind;
  const bool concerns_own_cache =
      letter.kind == Kind::kStale || letter.kind == Kind::kStaleByItself;
  if (reply_is_pending && concerns_own_cache) {
    if (invalidations_.size() == kMaxInvalidations)
      invalidations_.assign(1, {.kind = Kind::kStale});  // This invalidates all keys.
    invalidations_.push_back(letter);
    if (letter.kind == Kind::kStaleByItself) return;
  }
  queue_.Append(StaleText(letter, session_.protocol, session_.subscribed));
}

void HeldPushes::WriteMessages() { queue_.Append(std::exchange(messages_, {})); }

void HeldPushes::WriteAll() {
  WriteMessages();
  for (const mail::Letter& letter : std::exchange(invalidations_, {}))
    queue_.Append(StaleText(letter, session_.protocol, session_.subscribed));
}

}  // namespace holdfast::server
