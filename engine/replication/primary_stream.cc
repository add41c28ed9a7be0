#include "engine/replication/primary_stream.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <string_view>

#include "aof/read/group_parser.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/memory.h"

namespace holdfast {

// The buffer grows with the bytes that arrive, and not with the lengths that they announce.
std::span<char> PrimaryStream::Room() {
  if (begin_ > 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (buffer_.size() > 2 * (end_ + 2 * kReadBytes)) {
    buffer_.resize(end_ + kReadBytes);
    buffer_.shrink_to_fit();
  }
  if (buffer_.size() < end_ + kReadBytes) buffer_.resize(end_ + kReadBytes);
  return {buffer_.data() + end_, kReadBytes};
}

void PrimaryStream::Added(size_t bytes) {
  HF_CHECK(bytes <= buffer_.size() - end_);
  end_ += bytes;
}

void PrimaryStream::Consume(size_t bytes) {
  HF_CHECK(bytes <= unparsed_bytes());
  begin_ += bytes;
  offset_ += bytes;
}

Result<bool> PrimaryStream::Next(aof::LogBatch& batch) {
  using Stop = aof::GroupScan::Stop;
  constexpr size_t kShownBytes = 32;
  batch.Clear();
  batch.frames.emplace_back();
  parse_again_at_ = 0;
  const std::string_view text(buffer_.data() + begin_, unparsed_bytes());
  if (text.empty()) return false;
  // A primary may send empty lines to keep the connection alive. They count in the offset.
  if (const size_t blank = std::min(text.find_first_not_of("\r\n"), text.size()); blank > 0) {
    Consume(blank);
    return true;
  }
  const aof::GroupScan scan = aof::ScanGroups(text, offset_, database_, batch);
  if (scan.size > 0) {
    Consume(scan.size);
    return true;
  }
  HF_CHECK(scan.stop != Stop::kEnd && batch.groups.empty());
  if (scan.stop != Stop::kCut) {
    return MakeError(
        ErrorCode::kCorruption,
        fmt::format(
            "the stream is damaged at offset {}: {}: '{}'", offset_ + scan.stop_at + 1,
            scan.stop == Stop::kBad ? PrintableExcerpt(scan.reason) : "no command begins there",
            PrintableExcerpt(text.substr(scan.stop_at, kShownBytes))));
  }
  // A failed allocation would end the process. Until the next check the group may double, and the
  // buffer may take twice that.
  constexpr size_t kUncheckedGroupBytes = 16 << 20;
  if (text.size() > kUncheckedGroupBytes && !CanAllocate(4 * text.size())) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("the system has no memory for the command or transaction at "
                                 "offset {}, which has more than {} bytes",
                                 offset_ + 1, text.size()));
  }
  parse_again_at_ = 2 * text.size();
  return false;
}

}  // namespace holdfast
