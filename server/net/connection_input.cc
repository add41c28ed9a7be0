#include "server/net/connection_input.h"

#include <algorithm>
#include <cstring>

#include "holdfast/check.h"

namespace holdfast::server {

std::span<char> ConnectionInput::MakeRoom() {
  constexpr size_t kMaxRoomBytes = 256 << 10;
  const size_t missing = parser_.bytes_missing();
  const size_t room = std::clamp(missing, kMinRoomBytes, kMaxRoomBytes);
  if (buffer_.size() - size_ < room) Grow(room, missing);
  return {buffer_.data() + size_, buffer_.size() - size_};
}

// Doubling keeps the copying linear. A length that the peer has merely declared reserves no memory,
// but it does limit the growth. Room is left after a long argument, because the buffer would
// otherwise be doubled for the few bytes of an option such as EX.
void ConnectionInput::Grow(size_t room, size_t missing) {
  const size_t doubled = std::max(size_ + room, buffer_.size() * 2);
  std::string buffer;
  const bool reaches_end = missing >= room && size_ + missing <= doubled;
  buffer.reserve(reaches_end ? size_ + missing + kMinRoomBytes : doubled);
  buffer.assign(buffer_, 0, size_);
  // Zeroing the room would cost as much as receiving a long value into it.
  const size_t capacity = buffer.capacity();
  buffer.resize_and_overwrite(capacity, [capacity](char*, size_t) { return capacity; });
  buffer_.swap(buffer);
}

void ConnectionInput::Commit(size_t bytes) {
  HF_DCHECK(bytes <= buffer_.size() - size_);
  if (size_ == 0 && !was_filled_) ++pipeline_;
  size_ += bytes;
  was_filled_ = size_ == buffer_.size();
}

ConnectionInput::Outcome ConnectionInput::Next(aof::Request& request) {
  if (offset_ == size_) return Outcome::kIncomplete;
  const Outcome outcome = parser_.Parse(Pending(), request);
  is_incomplete_ = outcome == Outcome::kIncomplete;
  has_parsed_ |= outcome == Outcome::kComplete;
  if (outcome != Outcome::kError) offset_ += parser_.consumed();
  return outcome;
}

void ConnectionInput::PutBack(size_t offset) {
  HF_CHECK(offset <= offset_);
  offset_ = offset;
  is_incomplete_ = false;
  parser_ = aof::RequestParser(parser_.limits());
}

void ConnectionInput::SkipTo(size_t offset) {
  HF_CHECK(offset_ <= offset && offset <= size_ && parser_.idle());
  offset_ = offset;
}

void ConnectionInput::DropParsed() {
  constexpr size_t kKeptBytes = 64 << 10;
  if (offset_ == size_) {
    offset_ = size_ = 0;
    if (buffer_.size() > kKeptBytes) std::string().swap(buffer_);
    return;
  }
  // A long pipeline that runs bit by bit would otherwise be moved again and again.
  const size_t pending = size_ - offset_;
  if (offset_ == 0 || (pending > kKeptBytes && offset_ < pending / 2)) return;
  std::memmove(buffer_.data(), buffer_.data() + offset_, pending);
  size_ = pending;
  offset_ = 0;
  if (buffer_.size() > kKeptBytes + 4 * std::max(size_, BytesOfIncompleteRequest())) ShrinkToFit();
}

void ConnectionInput::ShrinkToFit() {
  if (buffer_.size() > size_) std::string(buffer_, 0, size_).swap(buffer_);
}

bool ConnectionInput::FreeIfEmpty() {
  if (size_ > 0 || buffer_.empty()) return false;
  std::string().swap(buffer_);
  return true;
}

void ConnectionInput::PublishSizes(std::atomic<uint64_t>& argument_bytes) {
  const size_t pending = size_ - offset_;
  const size_t arguments = std::min(parser_.bytes_parsed(), pending);
  published_bytes_.store(pending - arguments, std::memory_order_relaxed);
  argument_bytes.store(arguments, std::memory_order_relaxed);
  published_free_bytes_.store(buffer_.size() - size_, std::memory_order_relaxed);
}

}  // namespace holdfast::server
