#include "engine/resp/resp_reply.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "holdfast/double_text.h"
#include "holdfast/number.h"

namespace holdfast::server {
namespace {

constexpr std::string_view kEnd = "\r\n";
constexpr size_t kMostNumberLineBytes = 23;  // A type, a sign, 19 digits and the line's end.

// Appends at most `most_bytes`. `fill` is given their address, and returns the end of what it has
// written. This is faster than an append for each part of a reply.
template <typename Fill>
[[gnu::flatten]] void AppendInPlace(std::string& out, size_t most_bytes, const Fill& fill) {
  const size_t before = out.size();
  out.resize_and_overwrite(before + most_bytes, [&](char* begin, size_t) {
    return static_cast<size_t>(fill(begin + before) - begin);
  });
}

char* PutLine(char* out, std::string_view text) {
  out += text.copy(out, text.size());
  return out + kEnd.copy(out, kEnd.size());
}

char* PutNumberLine(char* out, char kind, int64_t value) {
  *out = kind;
  return PutLine(std::to_chars(out + 1, out + kMostNumberLineBytes - kEnd.size(), value).ptr, {});
}

}  // namespace

class RespReply::Recording final : public ReplyRecording {
 public:
  explicit Recording(int protocol) : protocol_(protocol), reply_(queue_, protocol_) {}
  ReplySink& sink() override { return reply_; }
  void ReplayTo(ReplySink& reply) override {
    // Who does not want to hear the replies takes nothing over.
    if (auto* connection = dynamic_cast<RespReply*>(&reply)) connection->TakeOver(*this);
  }

 private:
  friend class RespReply;
  const int protocol_;  // as it was when the command came
  OutputQueue queue_;
  RespReply reply_;
};

std::unique_ptr<ReplyRecording> RespReply::NewRecording() const {
  return std::make_unique<Recording>(protocol_);
}

void RespReply::TakeOver(Recording& recording) {
  queue_.TakeFrom(recording.queue_);
  TakeErrorsOf(recording.reply_);
}

inline void RespReply::CloseLongText() {
  if (queue_.CloseLongText() && breather_) breather_->Breathe();
}

void RespReply::Number(char kind, int64_t value) {
  CloseLongText();
  AppendInPlace(out_, kMostNumberLineBytes,
                [=](char* out) { return PutNumberLine(out, kind, value); });
}

void RespReply::SimpleString(std::string_view text) {
  AppendInPlace(out_, 1 + text.size() + kEnd.size(), [text](char* out) {
    *out = '+';
    return PutLine(out + 1, text);
  });
}

// A reply's bytes may come from a client: a line break in an error would let it forge replies.
void RespReply::WriteError(std::string_view text) {
  constexpr std::string_view kBreaks = "\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBreaks), text.size()));
  text = text.substr(0, text.find_last_not_of(kBreaks) + 1);
  out_ += '-';
  const size_t start = out_.size();
  out_ += text;
  for (size_t i = start; i < out_.size(); ++i) {
    if (out_[i] == '\r' || out_[i] == '\n') out_[i] = ' ';
  }
  out_ += kEnd;
}

void RespReply::BulkString(std::string_view bytes) {
  CloseLongText();
  AppendInPlace(out_, kMostNumberLineBytes + bytes.size() + kEnd.size(), [bytes](char* out) {
    return PutLine(PutNumberLine(out, '$', static_cast<int64_t>(bytes.size())), bytes);
  });
}

void RespReply::BulkBlock(BlockRef block, std::string_view bytes) {
  Header('$', bytes.size());
  queue_.AppendBlock(std::move(block), bytes);
  out_ += kEnd;
}

void RespReply::AppendToString(std::string_view bytes, bool is_last) {
  CloseLongText();
  out_ += bytes;
  if (is_last) out_ += kEnd;
}

void RespReply::Map(size_t pairs) {
  if (Resp3()) return Header('%', pairs);
  Header('*', 2 * pairs);
}

void RespReply::Double(double value) { Decimal(value, DoubleText(value).view()); }

void RespReply::Decimal(double, std::string_view text) {
  if (!Resp3()) return BulkString(text);
  out_ += ',';
  out_ += text;
  out_ += kEnd;
}

void RespReply::Boolean(bool value) {
  if (Resp3()) {
    out_ += value ? "#t\r\n" : "#f\r\n";
  } else {
    out_ += value ? ":1\r\n" : ":0\r\n";
  }
}

void RespReply::BigNumber(std::string_view digits) {
  if (!Resp3()) return BulkString(digits);
  out_ += '(';
  out_ += digits;
  out_ += kEnd;
}

void RespReply::Verbatim(std::string_view format, std::string_view text) {
  if (!Resp3()) return BulkString(text);
  Header('=', format.size() + 1 + text.size());
  out_ += format;
  out_ += ':';
  out_ += text;
  out_ += kEnd;
}

}  // namespace holdfast::server
