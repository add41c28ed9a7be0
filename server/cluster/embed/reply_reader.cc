#include "server/cluster/embed/reply_reader.h"

#include <charconv>
#include <cstdint>
#include <utility>

#include "holdfast/number.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> MalformedReply() {
  return MakeError(ErrorCode::kCorruption, "the node sent a malformed reply");
}

Reply ReplyOfType(Reply::Type type, std::string_view text = {}) {
  Reply reply;
  reply.type = type;
  reply.text = text;
  return reply;
}

// Returns nothing unless `kind` is a type whose value is the rest of its line.
std::optional<Reply> ReplyOfLine(char kind, std::string_view line) {
  switch (kind) {
    case '+':
      return ReplyOfType(Reply::Type::kSimpleString, line);
    case '-':
      return ReplyOfType(Reply::Type::kError, line);
    case '(':
      return ReplyOfType(Reply::Type::kBigNumber, line);
    case '_':
      return Reply();
    case '#': {
      Reply reply = ReplyOfType(Reply::Type::kBoolean);
      reply.integer = line == "t" ? 1 : 0;
      return reply;
    }
    case ',': {
      Reply reply = ReplyOfType(Reply::Type::kDouble, line);
      std::from_chars(line.data(), line.data() + line.size(), reply.number);
      return reply;
    }
    default:
      return std::nullopt;
  }
}

std::optional<Reply::Type> AggregateType(char kind) {
  switch (kind) {
    case '*':
      return Reply::Type::kArray;
    case '%':
      return Reply::Type::kMap;
    case '~':
      return Reply::Type::kSet;
    case '>':
      return Reply::Type::kPush;
    default:
      return std::nullopt;
  }
}

}  // namespace

void ReplyReader::Append(std::string_view bytes) {
  bytes_.erase(0, std::exchange(offset_, 0));
  bytes_ += bytes;
}

Result<std::optional<Reply>> ReplyReader::Next() {
  while (std::optional<Item> item = HF_TRY(NextItem())) {
    open_.push_back(*std::move(item));
    while (open_.back().missing == 0) {
      Reply complete = std::move(open_.back().reply);
      open_.pop_back();
      if (open_.empty()) return complete;
      open_.back().reply.elements.push_back(std::move(complete));
      --open_.back().missing;
    }
  }
  return std::nullopt;
}

Result<std::optional<ReplyReader::Item>> ReplyReader::NextItem() {
  const size_t end = bytes_.find("\r\n", offset_);
  if (end == std::string::npos) return std::nullopt;
  if (end == offset_) return MalformedReply();
  const char kind = bytes_[offset_];
  const std::string_view line = std::string_view(bytes_).substr(offset_ + 1, end - offset_ - 1);
  if (std::optional<Reply> reply = ReplyOfLine(kind, line)) {
    offset_ = end + 2;
    return Item{.reply = *std::move(reply)};
  }
  const std::optional<int64_t> number = ParseInteger(line);
  if (!number) return MalformedReply();
  if ((kind == '$' || kind == '=') && *number >= 0)
    return ReadString(kind, end + 2, static_cast<size_t>(*number));
  offset_ = end + 2;
  Item item;
  if (kind == ':') {
    item.reply.type = Reply::Type::kInteger;
    item.reply.integer = *number;
  } else if (*number == -1 && (kind == '$' || kind == '*')) {
    item.reply.type = kind == '$' ? Reply::Type::kNull : Reply::Type::kNullArray;
  } else if (const auto type = AggregateType(kind); type && *number >= 0) {
    item.reply.type = *type;
    item.missing = static_cast<size_t>(*number) * (kind == '%' ? 2 : 1);
  } else {
    return MalformedReply();
  }
  return item;
}

Result<std::optional<ReplyReader::Item>> ReplyReader::ReadString(char kind, size_t start,
                                                                 size_t length) {
  constexpr size_t kFormatBytes = 4;  // A verbatim string begins with "txt:" or the like.
  constexpr size_t kKeptBytes = size_t{1} << 20;
  if (bytes_.size() - start < length + 2) return std::nullopt;
  const std::string_view text = std::string_view(bytes_).substr(start, length);
  if (bytes_.compare(start + length, 2, "\r\n") != 0 || (kind == '=' && length < kFormatBytes))
    return MalformedReply();
  Item item = {.reply = kind == '=' ? ReplyOfType(Reply::Type::kVerbatim, text.substr(kFormatBytes))
                                    : ReplyOfType(Reply::Type::kBulkString, text)};
  offset_ = start + length + 2;
  if (length > kKeptBytes) {
    Append({});
    bytes_.shrink_to_fit();
  }
  return item;
}

}  // namespace holdfast::cluster
