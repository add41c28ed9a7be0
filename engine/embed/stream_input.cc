#include "engine/embed/stream_input.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast {

void StreamInput::BeginCall(std::string_view bytes) {
  HF_DCHECK(bytes_.size() == kept_.size());
  bytes_ = kept_.empty() ? bytes : kept_.append(bytes);
}

// Consumed bytes are dropped only once they are half of the buffer, which keeps the copying linear.
void StreamInput::EndCall() {
  if (!kept_.empty() && offset_ < kept_.size() / 2) return;
  if (!kept_.empty() || PendingBytes() != 0) std::string(Pending()).swap(kept_);
  bytes_ = kept_;
  offset_ = 0;
}

void StreamInput::Clear() {
  std::string().swap(kept_);
  bytes_ = {};
  offset_ = 0;
  parser_ = aof::RequestParser(parser_.limits());
}

StreamInput::Outcome StreamInput::Next(aof::Request& request) {
  if (PendingBytes() == 0) return Outcome::kIncomplete;
  const Outcome outcome = parser_.Parse(Pending(), request);
  if (outcome != Outcome::kError) offset_ += parser_.consumed();
  return outcome;
}

void StreamInput::PutBack(size_t offset) {
  HF_CHECK(offset <= offset_);
  offset_ = offset;
  parser_ = aof::RequestParser(parser_.limits());
}

size_t StreamInput::ArgumentBytes() const {
  return std::min(parser_.bytes_parsed(), PendingBytes());
}

}  // namespace holdfast
