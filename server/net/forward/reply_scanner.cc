#include "server/net/forward/reply_scanner.h"

#include <charconv>
#include <optional>

namespace holdfast::server {
namespace {

constexpr std::string_view kRespLineEnd = "\r\n";

// Returns the length in a header, where -1 stands for null.
std::optional<int64_t> RespLength(std::string_view digits) {
  constexpr int64_t kLongest = int64_t{1} << 40;
  int64_t length = 0;
  const char* end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, length);
  if (error != std::errc() || stop != end || length < -1 || length > kLongest) return std::nullopt;
  return length;
}

}  // namespace

void ReplyScanner::Append(std::string_view bytes) {
  DropReturnedFrames();
  buffer_ += bytes;
}

void ReplyScanner::DropReturnedFrames() {
  constexpr size_t kKeptBytes = 16 << 10;
  if (start_ == 0) return;
  buffer_.erase(0, start_);
  position_ -= start_;
  start_ = 0;
  if (buffer_.capacity() > kKeptBytes && buffer_.size() < buffer_.capacity() / 4)
    buffer_.shrink_to_fit();
}

ReplyScanner::Found ReplyScanner::Next(std::string_view& frame) {
  while (missing_ > 0) {
    // The reply of a transaction that contains CLIENT REPLY has fewer elements than it announces.
    if (position_ > start_ && position_ < buffer_.size() && buffer_[position_] == kNoticeType)
      break;
    const Step step = ScanValue();
    if (step == Step::kMalformed) return Found::kMalformed;
    if (step == Step::kIncomplete) {
      DropReturnedFrames();
      return Found::kNothing;
    }
  }
  frame = std::string_view(buffer_).substr(start_, position_ - start_);
  start_ = position_;
  missing_ = 1;
  if (frame.front() == kNoticeType) return Found::kNotice;
  return frame.front() == '>' ? Found::kPush : Found::kReply;
}

// Passes over one scalar, or over the header of an aggregate.
ReplyScanner::Step ReplyScanner::ScanValue() {
  const std::string_view rest = std::string_view(buffer_).substr(position_);
  const size_t line = rest.find(kRespLineEnd, searched_);
  if (line == std::string_view::npos) {
    searched_ = rest.empty() ? 0 : rest.size() - 1;
    return Step::kIncomplete;
  }
  const char type = rest.front();
  size_t size = line + kRespLineEnd.size();
  if (!std::string_view("+-:_,#(").contains(type)) {
    const std::optional<int64_t> length =
        line == 0 ? std::nullopt : RespLength(rest.substr(1, line - 1));
    if (!length) return Step::kMalformed;
    const size_t count = *length < 0 ? 0 : static_cast<size_t>(*length);
    if (std::string_view("$=!").contains(type)) {
      if (*length >= 0) size += count + kRespLineEnd.size();
      if (rest.size() < size) return Step::kIncomplete;
      if (!rest.substr(0, size).ends_with(kRespLineEnd)) return Step::kMalformed;
    } else if (type == '*' || type == '~' || type == '>' || type == kNoticeType) {
      missing_ += count;
    } else if (type == '%') {
      missing_ += 2 * count;
    } else if (type == '|') {
      missing_ += 2 * count + 1;  // Attributes precede the value that they describe.
    } else {
      return Step::kMalformed;
    }
  }
  position_ += size;
  searched_ = 0;
  --missing_;
  return Step::kDone;
}

}  // namespace holdfast::server
