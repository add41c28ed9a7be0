// Splits the output of a twin into whole RESP2 or RESP3 frames, so that a client need not get a
// part of a reply. It does not decode the values. One thread uses a scanner, and a stream that was
// found to be malformed must be given up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::server {

// A notice from a twin to its origin is encoded like an array, but begins with this byte.
inline constexpr char kNoticeType = '@';

class ReplyScanner {
 public:
  enum class Found : uint8_t { kNothing, kReply, kPush, kNotice, kMalformed };

  // This invalidates the frames that Next has returned.
  void Append(std::string_view bytes);
  // Sets `frame` to the next whole frame, if there is one.
  Found Next(std::string_view& frame);
  // After kNothing, returns what has arrived of an incomplete reply, and nothing for another kind
  // of frame. Next later returns only the rest of that reply.
  std::string_view TakePartOfReply();
  // The size of what was appended and has not been returned yet.
  size_t pending_bytes() const { return buffer_.size() - start_; }

 private:
  enum class Step : uint8_t { kDone, kIncomplete, kMalformed };

  Step ScanValue();
  Step ScanBulk();
  void DropReturnedFrames();

  std::string buffer_;
  size_t start_ = 0;     // The current frame begins here.
  size_t position_ = 0;  // The frame has been scanned up to here.
  size_t searched_ = 0;  // So many bytes after that are known to contain no line end.
  char type_ = 0;        // The first byte of the frame, once its first line has been scanned.
  std::optional<size_t> bulk_bytes_;  // So many bytes of a bulk string have yet to be scanned.
  uint64_t missing_ = 1;              // The number of values that the frame still lacks.
};

}  // namespace holdfast::server
