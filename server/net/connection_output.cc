#include "server/net/connection_output.h"

#include <utility>

#include "engine/execution/request_pipeline.h"
#include "engine/pubsub/message_text.h"
#include "engine/resp/stale_text.h"
#include "holdfast/check.h"

namespace holdfast::server {

void ConnectionOutput::AppendMessage(const BlockRef& text) {
  if (held_.HoldMessage(text->view(), RunsOnOtherThread(session_))) return;
  if (text->size >= pubsub::kSharedTextBytes) return queue_.AppendShared(text);
  queue_.Append(text->view());
}

void ConnectionOutput::AppendInvalidation(const mail::Letter& letter) {
  if (in_partial_reply_) [[unlikely]] {
    postponed_ += StaleText(letter, session_.protocol, session_.subscribed);
    return;
  }
  held_.WriteInvalidation(letter, session_.deferred != nullptr);
}

void ConnectionOutput::EndPartialReply() {
  if (std::exchange(in_partial_reply_, false)) queue_.Append(std::exchange(postponed_, {}));
}

bool ConnectionOutput::Seal(uint64_t position) {
  if (queue_.end() == sealed_ || failed_) return false;
  sealed_ = queue_.end();
  if (position == 0 && waits_.empty()) {
    released_ = sealed_;
    return true;
  }
  HF_DCHECK(waits_.empty() || waits_.back().position <= position);
  waits_.push_back({sealed_, position});
  return true;
}

void ConnectionOutput::Release(uint64_t covered) {
  auto wait = waits_.begin();
  for (; wait != waits_.end() && wait->position <= covered; ++wait) released_ = wait->end;
  waits_.erase(waits_.begin(), wait);
}

void ConnectionOutput::Fail(uint64_t covered, std::string replacement) {
  if (std::exchange(failed_, true)) return;
  Release(covered);
  waits_.clear();
  replacement_ = std::move(replacement);
}

void ConnectionOutput::Drop() {
  queue_.Drop();
  sealed_ = released_ = queue_.end();
  waits_.clear();
}

// This is called when all released output has been sent. It returns true if there is more to send.
bool ConnectionOutput::ReplaceRest() {
  Drop();
  queue_.Append(std::exchange(replacement_, {}));
  sealed_ = released_ = queue_.end();
  return queue_.sent() < released_;
}

}  // namespace holdfast::server
