#include "engine/embed/stream_output.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <utility>

#include "engine/execution/deferred_command.h"
#include "engine/resp/stale_text.h"
#include "holdfast/check.h"

namespace holdfast {

void StreamOutput::TakeLetters() {
  if (source_.Empty()) return;
  std::vector<mail::Letter> newer;
  source_.Take(newer);
  if (letters_.empty()) return letters_.swap(newer);
  std::ranges::move(newer, std::back_inserter(letters_));
}

bool StreamOutput::ReadLetters() {
  TakeLetters();
  if (letters_.empty()) [[likely]]
    return false;
  bool ready = false;
  while (next_letter_ < letters_.size() && !ready) {
    const mail::Letter letter = std::move(letters_[next_letter_++]);
    ready = letter.kind == mail::Letter::Kind::kReady;
    if (!ready) WriteLetter(letter);
  }
  if (next_letter_ == letters_.size()) {
    std::vector<mail::Letter>().swap(letters_);
    next_letter_ = 0;
  }
  return ready;
}

void StreamOutput::ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) {
  TakeLetters();
  for (size_t i = next_letter_; i < letters_.size(); ++i) visit(letters_[i]);
}

void StreamOutput::WriteLetter(const mail::Letter& letter) {
  using Kind = mail::Letter::Kind;
  switch (letter.kind) {
    case Kind::kMessage:
      Deliver({&letter, 1});
      return;
    case Kind::kPush:
      // A line for MONITOR may have been sent before the client's RESET.
      if (!session_.shared.monitor.load(std::memory_order_relaxed)) return;
      session_.log_position = std::max(session_.log_position, letter.log_position);
      return WritePush(letter.text->view());
    case Kind::kStale:
    case Kind::kStaleByItself:
    case Kind::kStaleOfOther:
    case Kind::kRedirectBroken:
      return WriteInvalidation(letter);
    case Kind::kReady:
    case Kind::kClose:
    case Kind::kCloseAfterReply:
    case Kind::kLogProgress:
    case Kind::kRetry:
      HF_CHECK(false);
  }
}

// A command that another thread runs may have published the message, so the message follows that
// command's reply, up to a limit.
void StreamOutput::Hear(pubsub::JoinedText& messages, uint64_t log_position) {
  constexpr size_t kMostHeldBytes = 1 << 20;
  if (session_.close_after_reply) return;
  const std::string_view text = messages.For(session_.protocol)->view();
  session_.log_position = std::max(session_.log_position, log_position);
  const bool runs_elsewhere = session_.deferred != nullptr && !session_.deferred->waits();
  if (runs_elsewhere && held_messages_.size() + text.size() <= kMostHeldBytes) {
    held_messages_ += text;
    return;
  }
  if (!held_messages_.empty()) WritePush(std::exchange(held_messages_, {}));
  WritePush(text);
}

// A reply that another thread produces may be older than an invalidation that arrives before it, so
// the invalidation is repeated after the reply. The command's own changes are only reported then.
void StreamOutput::WriteInvalidation(const mail::Letter& letter) {
  using Kind = mail::Letter::Kind;
  constexpr size_t kMostHeld = 1000;
  const bool is_own = letter.kind == Kind::kStale || letter.kind == Kind::kStaleByItself;
  if (session_.deferred != nullptr && is_own) {
    if (held_invalidations_.size() == kMostHeld)
      held_invalidations_.assign(1, {.kind = Kind::kStale});  // This invalidates all keys.
    held_invalidations_.push_back(letter);
    if (letter.kind == Kind::kStaleByItself) return;
  }
  WritePush(server::StaleText(letter, session_.protocol, session_.subscribed));
}

void StreamOutput::WriteHeld() {
  WritePush(std::exchange(held_messages_, {}));
  for (const mail::Letter& letter : std::exchange(held_invalidations_, {}))
    WritePush(server::StaleText(letter, session_.protocol, session_.subscribed));
}

void StreamOutput::WritePush(std::string_view bytes) {
  queue_.CloseLongText();
  queue_.text() += bytes;
}

std::string_view StreamOutput::Contents() {
  HF_DCHECK(joined_.empty());
  std::array<std::string_view, 2> parts;
  const size_t count = queue_.Unsent(queue_.end(), parts);
  if (count <= 1) return parts[0];
  joined_.reserve(size());
  while (queue_.Unsent(queue_.end(), std::span(parts).first(1)) != 0) {
    joined_ += parts[0];
    queue_.MarkSent(parts[0].size());
  }
  return joined_;
}

void StreamOutput::Discard() {
  queue_.Drop();
  if (!joined_.empty()) std::string().swap(joined_);
}

}  // namespace holdfast
