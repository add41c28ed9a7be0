#include "aof/check/cut_cost.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "aof/format/frame.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

constexpr size_t kCutWindowBytes = size_t{64} << 10;

// Returns the offset behind the last byte that is not zero, but at least `from`.
Result<uint64_t> EndWithoutZeros(File& file, uint64_t from) {
  std::string piece(kCutWindowBytes, '\0');
  for (uint64_t end = HF_TRY(file.Size()); end > from;) {
    const uint64_t size = std::min<uint64_t>(piece.size(), end - from);
    end -= size;
    const size_t count = HF_TRY(file.ReadAt(end, std::span(piece).first(size)));
    const size_t last = std::string_view(piece).substr(0, count).find_last_not_of('\0');
    if (last != std::string_view::npos) return end + last + 1;
  }
  return from;
}

bool IsFramingCommand(std::string_view name) {
  const auto same = [](char given, char lower) { return (given | 0x20) == lower; };
  return std::ranges::any_of(
      std::to_array<std::string_view>({"select", "multi", "exec"}),
      [&](std::string_view each) { return std::ranges::equal(name, each, same); });
}

// Adds the bytes [from, end) of one file to a CutCost.
class CutScanner {
 public:
  // `newest_frame` is the highest frame number that has been counted, here or in earlier files.
  CutScanner(File& file, bool base, CutCost& cost, uint64_t& newest_frame)
      : file_(file), base_(base), cost_(cost), newest_frame_(newest_frame) {}

  Status Scan(uint64_t from) {
    end_ = HF_TRY(EndWithoutZeros(file_, from));
    HF_CHECK(from <= end_);
    cost_.bytes += end_ - from;
    if (const auto header = ParseFileHeader(HF_TRY(Peek()))) id_ = header->header.file_id;
    at_ = std::max<uint64_t>(from, id_ ? kFileHeaderBytes : 0);
    while (at_ < end_) {
      const uint64_t before = at_;
      const std::string_view text = HF_TRY(Peek());
      const bool understood = text[0] == '*' ? HF_TRY(TakeCommand()) : TakeAnnotation(text);
      if (!understood) {
        cost_.exact = false;
        // A command that ends too early leaves the scan at the start of another line.
        if (at_ == before) HF_TRY_STATUS(SkipLine());
      }
      HF_CHECK(at_ > before && at_ <= end_);
    }
    return {};
  }

 private:
  // Returns the bytes from `at_` on: at least kMaxAnnotationBytes of them, or all that are left.
  Result<std::string_view> Peek() {
    HF_CHECK(window_at_ <= at_ && at_ <= end_);
    if (std::min(at_ + kMaxAnnotationBytes, end_) > window_at_ + window_.size()) {
      window_at_ = at_;
      window_.resize(std::min<uint64_t>(kCutWindowBytes, end_ - at_));
      if (HF_TRY(file_.ReadAt(at_, window_)) < window_.size())
        return MakeError(ErrorCode::kIoError, "a log file became shorter while it was read");
    }
    return std::string_view(window_).substr(at_ - window_at_);
  }

  Status SkipLine() {
    while (at_ < end_) {
      const std::string_view text = HF_TRY(Peek());
      const size_t line_end = text.find('\n');
      at_ += line_end == std::string_view::npos ? text.size() : line_end + 1;
      if (line_end != std::string_view::npos) break;
    }
    return {};
  }

  // Takes a line that consists of `prefix` and a number that is not negative.
  std::optional<int64_t> TakeNumberLine(std::string_view text, std::string_view prefix) {
    const size_t line_end = text.substr(0, kMaxAnnotationBytes).find("\r\n");
    if (!text.starts_with(prefix) || line_end == std::string_view::npos) return std::nullopt;
    const auto number = ParseInteger(text.substr(prefix.size(), line_end - prefix.size()));
    if (!number || *number < 0) return std::nullopt;
    at_ += line_end + 2;
    HF_CHECK(at_ <= end_);
    return number;
  }

  bool TakeAnnotation(std::string_view text) {
    if (const auto seconds = TakeNumberLine(text, "#TS:")) {
      NoteTime(CheckedMul<int64_t>(*seconds, 1000).value_or(0));
      return true;
    }
    if (!id_ || !text.starts_with(kAnnotationPrefix)) return false;
    const auto frame = ParseFrameHeader(text, *id_);
    if (!frame) return false;
    at_ += frame->line_bytes;
    const FrameHeader& header = frame->header;
    if (base_ || header.bytes == 0) return true;
    // After a failed write, the next file repeats the frames that were not synced.
    if (header.number <= newest_frame_) at_ += std::min(header.bytes, end_ - at_);
    newest_frame_ = std::max(newest_frame_, header.number);
    NoteTime(header.unix_ms);
    return true;
  }

  // The times in a base file say when it was rewritten, and not when its keys were written.
  void NoteTime(UnixMs unix_ms) {
    if (base_ || unix_ms == 0) return;
    cost_.oldest_ms = cost_.oldest_ms == 0 ? unix_ms : std::min(cost_.oldest_ms, unix_ms);
    cost_.newest_ms = std::max(cost_.newest_ms, unix_ms);
  }

  // Returns false if the command is incomplete. The values are skipped without being read.
  Result<bool> TakeCommand() {
    const int64_t count = TakeNumberLine(HF_TRY(Peek()), "*").value_or(0);
    if (count == 0) return false;
    bool framing = false;
    for (int64_t i = 0; i < count; ++i) {
      const std::optional<int64_t> length = TakeNumberLine(HF_TRY(Peek()), "$");
      if (!length) return false;
      const auto bytes = static_cast<uint64_t>(*length);
      if (bytes + 2 > end_ - at_ || !HF_TRY(LineEndsAt(at_ + bytes))) return false;
      if (i == 0) framing = IsFramingCommand(HF_TRY(Peek()).substr(0, bytes));
      at_ += bytes + 2;
    }
    if (!framing) ++cost_.commands;
    return true;
  }

  // This does not move the window, because a damaged length can point anywhere.
  Result<bool> LineEndsAt(uint64_t offset) {
    HF_CHECK(offset >= window_at_ && offset + 2 <= end_);
    if (offset + 2 <= window_at_ + window_.size())
      return window_.compare(offset - window_at_, 2, "\r\n") == 0;
    std::array<char, 2> bytes{};
    return std::string_view(bytes.data(), HF_TRY(file_.ReadAt(offset, bytes))) == "\r\n";
  }

  File& file_;
  const bool base_;
  CutCost& cost_;
  uint64_t& newest_frame_;
  std::optional<uint64_t> id_;  // It is empty if the file has no valid header line.
  uint64_t at_ = 0;
  uint64_t end_ = 0;
  std::string window_;
  uint64_t window_at_ = 0;
};

}  // namespace

Result<CutCost> MeasureCut(FileSystem& fs, const LogReader& reader) {
  const LogVerdict& verdict = reader.verdict();
  HF_CHECK(verdict.kind != LogVerdict::Kind::kSound && verdict.source < reader.sources().size());
  CutCost cost;
  uint64_t newest_frame = 0;
  for (size_t i = verdict.source; i < reader.sources().size(); ++i) {
    HF_CHECK(i < reader.states().size());
    const LogSource& source = reader.sources()[i];
    auto file = fs.Open(source.path, {});
    if (!file) {
      if (file.error().code != ErrorCode::kNotFound)
        return std::unexpected(std::move(file).error());
      continue;
    }
    HF_TRY_STATUS(CutScanner(**file, source.base, cost, newest_frame).Scan(reader.states()[i].end));
  }
  HF_CHECK(cost.commands <= cost.bytes && cost.oldest_ms <= cost.newest_ms);
  return cost;
}

std::string CutCost::Text() const {
  std::string text = commands == 0
                         ? "The cut removes no complete command"
                         : fmt::format("The cut removes {}{} command{}", exact ? "" : "about ",
                                       commands, commands == 1 ? "" : "s");
  text += fmt::format(" ({} bytes)", bytes);
  if (newest_ms == 0) return text + ".";
  if (oldest_ms / 1000 == newest_ms / 1000)
    return fmt::format("{}, written at {}.", text, UtcText(newest_ms));
  return fmt::format("{}, written from {} to {}.", text, UtcText(oldest_ms), UtcText(newest_ms));
}

std::string UtcText(UnixMs unix_ms) {
  constexpr int64_t kYear10000Seconds = 253'402'300'800;
  const int64_t seconds = unix_ms / 1000;
  if (seconds < 0 || seconds >= kYear10000Seconds) return fmt::format("Unix time {}", seconds);
  const std::chrono::sys_seconds moment{std::chrono::seconds(seconds)};
  const auto midnight = std::chrono::floor<std::chrono::days>(moment);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss time(moment - midnight);
  return fmt::format("{}-{:02}-{:02} {:02}:{:02}:{:02} UTC", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     time.hours().count(), time.minutes().count(), time.seconds().count());
}

}  // namespace holdfast::aof
