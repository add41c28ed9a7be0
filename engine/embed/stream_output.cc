#include "engine/embed/stream_output.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <utility>

#include "engine/execution/request_pipeline.h"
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
      return queue_.Append(letter.text->view());
    case Kind::kStale:
    case Kind::kStaleByItself:
    case Kind::kStaleOfOther:
    case Kind::kRedirectBroken:
      return held_.WriteInvalidation(letter, session_.deferred != nullptr);
    case Kind::kReady:
    case Kind::kClose:
    case Kind::kCloseAfterReply:
    case Kind::kLogProgress:
    case Kind::kRetry:
      HF_CHECK(false);
  }
}

void StreamOutput::Hear(pubsub::JoinedText& messages, uint64_t log_position) {
  if (session_.close_after_reply) return;
  const std::string_view text = messages.For(session_.protocol)->view();
  session_.log_position = std::max(session_.log_position, log_position);
  if (!held_.HoldMessage(text, RunsOnOtherThread(session_))) queue_.Append(text);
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
