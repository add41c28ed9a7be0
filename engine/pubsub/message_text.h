// Encodes a message once for all its subscribers, since the RESP2 array and the RESP3 push differ
// only in their first byte. Any thread may call these pure functions.
#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/pubsub/registry.h"
#include "holdfast/memory.h"

namespace holdfast::pubsub {

// A text of this length is shared by the outputs that it goes to; a shorter one is copied.
inline constexpr size_t kSharedTextBytes = 4096;

// As RESP2 has it. `pattern`: what the channel was matched by; of a shard channel and a channel
// that was named there is none.
BlockRef MessageText(Kind kind, std::string_view pattern, std::string_view channel,
                     std::string_view payload);
// Several messages in a row, as one text for all of a thread's subscribers: RESP2's and RESP3's,
// each made when somebody wants it first.
class JoinedText {
 public:
  // `messages` stay while this is in use; there is at least one.
  explicit JoinedText(std::span<const mail::Letter> messages) : messages_(messages) {}
  const BlockRef& For(int protocol);
  // What was made, and not just taken from a message: long texts count, see Registry::Share.
  template <typename Visit>
  void ForEachMade(const Visit& visit) const {
    for (const BlockRef& text : texts_) {
      if (text && text.get() != messages_.front().text.get()) visit(text);
    }
  }

 private:
  std::span<const mail::Letter> messages_;
  std::array<BlockRef, 2> texts_;
};

// Its parts again: "pmessage", the pattern, the channel, the payload.
std::vector<std::string> PartsOf(std::string_view text);

}  // namespace holdfast::pubsub
