#include "engine/replication/redis_connection.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>

#include "aof/read/preamble.h"
#include "engine/core/primary_position.h"
#include "engine/support/printable.h"
#include "engine/support/request_text.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

std::unexpected<Error> BrokenRedisLink(const Error& error) {
  return MakeError(ErrorCode::kUnavailable, error.message);
}

}  // namespace

std::unexpected<Error> RedisConnection::Unexpected(std::string_view request,
                                                   std::string_view reply) const {
  constexpr std::string_view kPassing[] = {"-LOADING", "-BUSY", "-NOMASTERLINK", "-MASTERDOWN",
                                           "-ERR max number of clients"};
  const bool passes =
      std::ranges::any_of(kPassing, [reply](auto start) { return reply.starts_with(start); });
  const bool needs_login = reply.starts_with("-NOAUTH") || reply.starts_with("-WRONGPASS");
  // The reply to an unknown command repeats the arguments, and so could show the password.
  return MakeError(passes ? ErrorCode::kUnavailable : ErrorCode::kDenied,
                   fmt::format("the primary answered {} with '{}'{}", request,
                               PrintableExcerpt(reply.substr(0, reply.find(", with args"))),
                               needs_login ? login_advice_ : ""));
}

Result<std::unique_ptr<RedisConnection>> RedisConnection::Open(const RedisAccess& access,
                                                               const commands::Endpoint& endpoint,
                                                               std::function<bool()> keep_going) {
  commands::IoTimeout io_timeout{.timeout = access.timeout, .keep_going = std::move(keep_going)};
  auto link = access.dialer->Dial(endpoint, access.tls, io_timeout);
  if (!link) return MakeError(ErrorCode::kUnavailable, "cannot connect: " + link.error().message);
  auto connection = std::make_unique<RedisConnection>(*std::move(link), std::move(io_timeout),
                                                      access.login_advice);
  if (!access.user.empty()) {
    HF_TRY(connection->Ask({"AUTH", access.user, access.password}));
  } else if (!access.password.empty()) {
    HF_TRY(connection->Ask({"AUTH", access.password}));
  }
  return connection;
}

Status RedisConnection::Send(std::initializer_list<std::string_view> command) {
  std::string bytes;
  AppendRequest(bytes, {command.begin(), command.size()});
  const Status sent = link_->Write(bytes, io_timeout_);
  if (!sent) return BrokenRedisLink(sent.error());
  return {};
}

// A primary sends empty lines while it prepares its RDB file.
Result<std::string> RedisConnection::NextLine() {
  while (io_timeout_.keep_going()) {
    Result<std::string> line = lines_.Next(io_timeout_);
    if (!line) return BrokenRedisLink(line.error());
    last_input_ = std::chrono::steady_clock::now();
    if (!line->empty()) return line;
  }
  return MakeError(ErrorCode::kUnavailable, "cancelled");
}

Result<std::string> RedisConnection::Ask(std::initializer_list<std::string_view> command,
                                         std::string_view tolerated) {
  const Status sent = Send(command);
  Result<std::string> line = sent ? NextLine() : std::unexpected(sent.error());
  if (!line) line.error().message.insert(0, fmt::format("no reply to {}: ", *command.begin()));
  if (!line || !line->starts_with('-') || line->starts_with(tolerated)) return line;
  return Unexpected(*command.begin(), *line);
}

Result<std::string> RedisConnection::AskForText(std::initializer_list<std::string_view> command) {
  constexpr int64_t kLongestText = int64_t{16} << 20;
  const std::string line = HF_TRY(Ask(command));
  const int64_t length = line.starts_with('$') ? ParseInteger(line.substr(1)).value_or(-1) : -1;
  if (length < 0 || length > kLongestText) return Unexpected(*command.begin(), line);
  std::string text(static_cast<size_t>(length) + 2, '\0');
  for (std::span<char> room(text); !room.empty();) room = room.subspan(HF_TRY(Read(room)));
  text.resize(static_cast<size_t>(length));
  return text;
}

Result<SyncOffer> RedisConnection::RequestStream(const std::string& id, uint64_t offset,
                                                 bool promotes) {
  constexpr std::string_view kFull = "+FULLRESYNC ";
  constexpr std::string_view kContinue = "+CONTINUE";
  // A primary may refuse these options. Without the last capability, Holdfast would not send JSON
  // documents or Bloom filters. Valkey chooses the format of its RDB file by the version.
  HF_TRY(Ask({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "holdfast"}, "-"));
  HF_TRY(Ask({"REPLCONF", "version", "9.2.0"}, "-"));
  const std::string wanted = id.empty() ? "?" : id;
  const std::string next = id.empty() ? "-1" : std::to_string(offset + 1);
  psync_answer_ = "";
  const std::string reply = HF_TRY(promotes ? Ask({"PSYNC", wanted, next, "FAILOVER"}, "-")
                                            : Ask({"PSYNC", wanted, next}, "-"));
  psync_answer_ = reply;
  SyncOffer offer{.full = reply.starts_with(kFull), .id = {}, .offset = offset};
  if (const size_t blank = reply.find(' ', kFull.size()); offer.full && blank != reply.npos) {
    offer.id = reply.substr(kFull.size(), blank - kFull.size());
    const int64_t start = ParseInteger(reply.substr(blank + 1)).value_or(-1);
    // The bound leaves room for any stream that can follow.
    if (start < 0 || start > INT64_MAX / 2) return Unexpected("PSYNC", reply);
    offer.offset = static_cast<uint64_t>(start);
  } else if (!id.empty() && reply.starts_with(kContinue)) {
    offer.id = reply == kContinue ? id : reply.substr(kContinue.size() + 1);
  }
  if (!IsReplicationId(offer.id)) return Unexpected("PSYNC", reply);
  return offer;
}

Status RedisConnection::AwaitRdb(std::string_view request, SyncOffer& offer) {
  constexpr std::string_view kMarked = "$EOF:";
  constexpr size_t kEndMarkBytes = 40;
  const Result<std::string> line = NextLine();
  if (!line) return MakeError(ErrorCode::kUnavailable, "no RDB file came: " + line.error().message);
  if (line->starts_with(kMarked) && line->size() == kMarked.size() + kEndMarkBytes) {
    offer.end_mark = line->substr(kMarked.size());
    return {};
  }
  const int64_t bytes = line->starts_with('$') ? ParseInteger(line->substr(1)).value_or(0) : 0;
  if (bytes <= 0) return Unexpected(request, *line);
  offer.rdb_bytes = static_cast<uint64_t>(bytes);
  return {};
}

Result<size_t> RedisConnection::Read(std::span<char> room, std::chrono::milliseconds wait) {
  unread_ += lines_.TakeRest();
  if (const size_t taken = unread_.copy(room.data(), room.size()); taken > 0) {
    unread_.erase(0, taken);
    return taken;
  }
  if (!io_timeout_.keep_going()) return MakeError(ErrorCode::kUnavailable, "it was closed here");
  Result<size_t> read = link_->Read(room, wait);
  if (!read) return BrokenRedisLink(read.error());
  const auto now = std::chrono::steady_clock::now();
  if (*read > 0) last_input_ = now;
  if (now - last_input_ <= io_timeout_.timeout) return read;
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("the primary has been silent for {} seconds (repl-timeout)",
                               io_timeout_.timeout / std::chrono::seconds(1)));
}

// Nothing follows the mark until the replica has acknowledged it, so it is found at the end of what
// has arrived.
Result<uint64_t> ReceiveRdb(const SyncOffer& offer, SpoolFile& file,
                            const std::function<Result<size_t>(std::span<char>)>& read) {
  constexpr size_t kPieceBytes = 256 << 10;
  const std::string& mark = offer.end_mark;
  HF_CHECK(mark.empty() != (offer.rdb_bytes == 0));
  HF_TRY_STATUS(file.CheckSize(offer.rdb_bytes));
  std::string buffer(kPieceBytes, '\0');
  std::string head;
  std::string tail;
  while (mark.empty() ? file.size() < offer.rdb_bytes : tail != mark) {
    const uint64_t most = mark.empty() ? offer.rdb_bytes - file.size() : kPieceBytes;
    const size_t bytes = HF_TRY(read(std::span(buffer).first(std::min(kPieceBytes, most))));
    const std::string_view piece(buffer.data(), bytes);
    head += piece.substr(0, aof::kPreambleStartBytes - head.size());
    if (head.size() == aof::kPreambleStartBytes && !aof::BeginsPreamble(head))
      return MakeError(ErrorCode::kCorruption, "it does not begin like an RDB file");
    HF_TRY_STATUS(file.Append(piece));
    tail += piece.substr(bytes - std::min(bytes, mark.size()));
    tail.erase(0, tail.size() - std::min(tail.size(), mark.size()));
  }
  return file.size() - mark.size();
}

}  // namespace holdfast
