// The bytes that a connection has received, and the parser that turns them into requests. Requests
// point into the buffer, so they are valid only until the next call of MakeRoom or DropParsed.
//
// The Connection owns it. Only its I/O thread uses it, but any thread may read the published sizes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "aof/format/request_parser.h"

namespace holdfast::server {

class ConnectionInput {
 public:
  using Outcome = aof::RequestParser::Outcome;

  // Returns the space for the next read. Commit adds the bytes that the read has put there.
  std::span<char> MakeRoom();
  void Commit(size_t bytes);

  // Parses the next request. After kError, error() describes the protocol error.
  Outcome Next(aof::Request& request);
  const std::string& error() const { return parser_.error(); }
  const aof::RequestLimits& limits() const { return parser_.limits(); }
  void SetLimits(const aof::RequestLimits& limits) { parser_.set_limits(limits); }

  // The offset of the next request. After PutBack, Next returns the request at that offset again.
  size_t offset() const { return offset_; }
  void PutBack(size_t offset);
  // Skips requests that were put back and have since run on the leader.
  void SkipTo(size_t offset);
  // The bytes from the next request on.
  std::string_view Pending() const { return {buffer_.data() + offset_, size_ - offset_}; }
  // The bytes from the request at this offset on.
  std::string_view From(size_t offset) const { return {buffer_.data() + offset, size_ - offset}; }
  // This number changes when input arrives after all earlier requests have been handled.
  uint64_t pipeline() const { return pipeline_; }

  // Discards the requests that Next has returned. This invalidates all offsets.
  void DropParsed();
  // Returns true if Next has returned a request since the last call.
  bool TakeHasParsed() { return std::exchange(has_parsed_, false); }
  // Frees the buffer if it holds no input. Returns true if that released memory.
  bool FreeIfEmpty();
  // Frees all of the buffer that is not in use. Offsets stay valid.
  void ShrinkToFit();
  // The size that the request which is being received has at least, or 0 if there is none.
  uint64_t BytesOfIncompleteRequest() const {
    return is_incomplete_ ? size_ - offset_ + parser_.bytes_missing() : 0;
  }
  size_t capacity() const { return buffer_.size(); }

  // Updates the published sizes. The parsed part of an incomplete request does not count as query
  // buffer, and its size is stored in `argument_bytes`.
  void PublishSizes(std::atomic<uint64_t>& argument_bytes);
  uint64_t published_bytes() const { return published_bytes_.load(std::memory_order_relaxed); }
  uint64_t published_free_bytes() const {
    return published_free_bytes_.load(std::memory_order_relaxed);
  }

 private:
  static constexpr size_t kMinRoomBytes = 16 << 10;  // This is Redis's PROTO_IOBUF_LEN.

  void Grow(size_t room, size_t missing);

  aof::RequestParser parser_;
  std::string buffer_;  // Its first size_ bytes are in use.
  size_t size_ = 0;
  size_t offset_ = 0;
  uint64_t pipeline_ = 0;
  bool is_incomplete_ = false;  // The parser waits for the rest of a request.
  bool has_parsed_ = false;
  bool was_filled_ = false;  // The last read may have left input in the socket.
  std::atomic<uint64_t> published_bytes_{0};
  std::atomic<uint64_t> published_free_bytes_{0};
};

}  // namespace holdfast::server
