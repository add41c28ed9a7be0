#include "server/net/forward/reply_scanner.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/support/parse_text.h"

namespace holdfast::server {
namespace {

constexpr std::string_view kRespLineEnd = "\r\n";

// Returns the length in a header, where -1 stands for null.
std::optional<int64_t> RespLength(std::string_view digits) {
  constexpr int64_t kLongest = int64_t{1} << 40;
  const std::optional<int64_t> length = ParseNumber<int64_t>(digits);
  if (!length || *length < -1 || *length > kLongest) return std::nullopt;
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
    if (type_ != 0 && !bulk_bytes_ && position_ < buffer_.size() &&
        buffer_[position_] == kNoticeType)
      break;
    const Step step = bulk_bytes_ ? ScanBulk() : ScanValue();
    if (step == Step::kMalformed) return Found::kMalformed;
    if (step == Step::kIncomplete) {
      DropReturnedFrames();
      return Found::kNothing;
    }
  }
  frame = std::string_view(buffer_).substr(start_, position_ - start_);
  start_ = position_;
  missing_ = 1;
  const char type = std::exchange(type_, 0);
  if (type == kNoticeType) return Found::kNotice;
  return type == '>' ? Found::kPush : Found::kReply;
}

std::string_view ReplyScanner::TakePartOfReply() {
  if (type_ == kNoticeType || type_ == '>') return {};
  const size_t start = std::exchange(start_, position_);
  return std::string_view(buffer_).substr(start, position_ - start);
}

// Passes over as much of a bulk string's content as has arrived.
ReplyScanner::Step ReplyScanner::ScanBulk() {
  const size_t wanted = bulk_bytes_.value_or(0);
  const size_t passed = std::min(wanted, buffer_.size() - position_);
  position_ += passed;
  bulk_bytes_ = wanted - passed;
  if (buffer_.size() - position_ < kRespLineEnd.size()) return Step::kIncomplete;
  if (!std::string_view(buffer_).substr(position_).starts_with(kRespLineEnd))
    return Step::kMalformed;
  position_ += kRespLineEnd.size();
  bulk_bytes_.reset();
  --missing_;
  return Step::kDone;
}

// Passes over one line, which is a scalar or the header of a bulk string or an aggregate.
ReplyScanner::Step ReplyScanner::ScanValue() {
  const std::string_view rest = std::string_view(buffer_).substr(position_);
  const size_t line = rest.find(kRespLineEnd, searched_);
  if (line == std::string_view::npos) {
    searched_ = rest.empty() ? 0 : rest.size() - 1;
    return Step::kIncomplete;
  }
  const char type = rest.front();
  if (!std::string_view("+-:_,#(").contains(type)) {
    const std::optional<int64_t> length =
        line == 0 ? std::nullopt : RespLength(rest.substr(1, line - 1));
    if (!length) return Step::kMalformed;
    const size_t count = *length < 0 ? 0 : static_cast<size_t>(*length);
    if (std::string_view("$=!").contains(type)) {
      if (*length >= 0) bulk_bytes_ = count;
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
  if (type_ == 0) type_ = type;
  position_ += line + kRespLineEnd.size();
  searched_ = 0;
  if (!bulk_bytes_) --missing_;
  return Step::kDone;
}

}  // namespace holdfast::server
