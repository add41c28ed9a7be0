#include "engine/replication/primary_connection.h"

#include <fmt/core.h>

#include <utility>

#include "engine/core/change_feed.h"
#include "engine/support/printable.h"
#include "engine/support/request_text.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

// A Valkey primary chooses the format of its RDB file by the version that a replica announces.
constexpr std::string_view kAnnouncedVersion = "9.1.0";
constexpr size_t kEndMarkBytes = 40;

std::unexpected<Error> UnexpectedReply(std::string_view request, std::string_view reply) {
  return MakeError(ErrorCode::kUnavailable, fmt::format("the primary answered {} with '{}'",
                                                        request, PrintableExcerpt(reply)));
}

bool AsksForLogin(std::string_view reply) {
  return reply.starts_with("-NOAUTH") || reply.starts_with("-NOPERM") ||
         reply.starts_with("-ERR operation not permitted");
}

// Managed services and proxies word it in their own ways.
bool LacksPsync(std::string_view reply) {
  return (reply.starts_with("-ERR") || reply.starts_with("-NOPERM")) && reply.contains("command");
}

Status ParseFullResync(std::string_view arguments, SyncOffer& offer) {
  const size_t blank = arguments.find(' ');
  offer.id = arguments.substr(0, blank);
  const int64_t offset =
      blank == std::string_view::npos ? -1 : ParseInteger(arguments.substr(blank + 1)).value_or(-1);
  // The bound leaves room for any stream that can follow.
  if (!IsReplicationId(offer.id) || offset < 0 || offset > INT64_MAX / 2)
    return UnexpectedReply("PSYNC", fmt::format("+FULLRESYNC {}", arguments));
  offer.offset = static_cast<uint64_t>(offset);
  return {};
}

Status ParseRdbHeader(std::string_view request, std::string_view line, SyncOffer& offer) {
  constexpr std::string_view kMarked = "$EOF:";
  if (line.starts_with(kMarked) && line.size() == kMarked.size() + kEndMarkBytes) {
    offer.end_mark = line.substr(kMarked.size());
    return {};
  }
  const int64_t bytes = line.starts_with('$') ? ParseInteger(line.substr(1)).value_or(0) : 0;
  if (bytes <= 0) return UnexpectedReply(request, line);
  offer.rdb_bytes = static_cast<uint64_t>(bytes);
  return {};
}

}  // namespace

PrimaryConnection::PrimaryConnection(Core& core, LinkControl& control, const LinkControl::Job& job)
    : core_(core),
      control_(control),
      job_(job),
      primary_(job.primary.value_or(commands::Endpoint{})),
      spool_(core) {
  HF_CHECK(job.primary.has_value());
}

PrimaryConnection::~PrimaryConnection() {
  if (listed_) core_.clients().Remove(session_);
}

bool PrimaryConnection::Wanted() const {
  return control_.IsCurrent(job_) && !session_.shared.Leaves();
}

commands::IoTimeout PrimaryConnection::MakeIoTimeout() const {
  return {.timeout = std::chrono::seconds(core_.config().Integer("repl-timeout")),
          .keep_going = [this] { return Wanted(); }};
}

Result<SyncOffer> PrimaryConnection::Open(const PrimaryPosition& position, bool promotes) {
  HF_CHECK(link_ == nullptr);
  commands::Dialer* dialer = core_.parts().dialer;
  if (dialer == nullptr) return MakeError(ErrorCode::kUnavailable, "the store has no network");
  auto dialled = dialer->Dial(primary_, core_.config().Bool("tls-replication"), MakeIoTimeout());
  if (!dialled)
    return MakeError(ErrorCode::kUnavailable, "cannot connect: " + dialled.error().message);
  link_ = *std::move(dialled);
  fd_ = link_->FileDescriptor();
  control_.UpdateFigures([](auto& figures) { figures.state = commands::LinkState::kHandshake; });
  commands::LineReader replies(*link_);
  HF_TRY_STATUS(LogIn(replies));
  HF_TRY_STATUS(Introduce(replies));
  SyncOffer offer = HF_TRY(RequestStream(replies, position, promotes));
  spool_.Push(replies.TakeRest());
  last_input_ms_ = core_.clock().MonotonicMs();
  control_.UpdateFigures([this](auto& figures) { figures.last_input_ms = last_input_ms_; });
  session_.connection = this;
  session_.shared.peer_role = commands::PeerRole::kPrimary;
  session_.shared.no_evict = true;
  session_.shared.user = "(superuser)";
  core_.clients().Add(session_, last_input_ms_);
  listed_ = true;
  return offer;
}

// A primary sends empty lines while it prepares its RDB file.
Result<std::string> PrimaryConnection::NextReply(commands::LineReader& replies) {
  while (Wanted()) {
    std::string line = HF_TRY(replies.Next(MakeIoTimeout()));
    if (!line.empty()) return line;
  }
  return MakeError(ErrorCode::kUnavailable, "cancelled");
}

Result<std::string> PrimaryConnection::Ask(commands::LineReader& replies,
                                           std::initializer_list<std::string_view> command) {
  Send(command);
  Result<std::string> reply = failure_ ? std::unexpected(*failure_) : NextReply(replies);
  if (reply) return reply;
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("no reply to {}: {}", *command.begin(), reply.error().message));
}

Status PrimaryConnection::LogIn(commands::LineReader& replies) {
  const Result<std::string> pong = Ask(replies, {"PING"});
  if (!pong) return std::unexpected(pong.error());
  if (!pong->starts_with('+') && !AsksForLogin(*pong)) return UnexpectedReply("PING", *pong);
  const std::string user = core_.config().Text("masteruser");
  const std::string password = core_.config().Text("masterauth");
  if (password.empty()) {
    if (!pong->starts_with("-NOAUTH")) return {};
    return MakeError(ErrorCode::kUnavailable, "the primary needs a password: set 'masterauth'");
  }
  const Result<std::string> reply =
      user.empty() ? Ask(replies, {"AUTH", password}) : Ask(replies, {"AUTH", user, password});
  if (!reply) return std::unexpected(reply.error());
  if (reply->starts_with('+')) return {};
  // The reply to an unknown command would repeat the password.
  return UnexpectedReply("AUTH", reply->substr(0, reply->find(", with args")));
}

Status PrimaryConnection::Introduce(commands::LineReader& replies) {
  const config::Config& config = core_.config();
  int64_t port = config.Integer("replica-announce-port");
  if (port == 0 && config.Bool("tls-replication")) port = config.Integer("tls-port");
  if (port == 0) port = config.Integer("port");
  // A primary may not know these options, and can serve the stream without them.
  HF_TRY(Ask(replies, {"REPLCONF", "listening-port", IntegerText(port).view()}));
  if (const std::string address = config.Text("replica-announce-ip"); !address.empty())
    HF_TRY(Ask(replies, {"REPLCONF", "ip-address", address}));
  HF_TRY(Ask(replies, {"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "holdfast"}));
  // Redis would count the refusal of this option among its errors, but that does no harm.
  HF_TRY(Ask(replies, {"REPLCONF", "version", kAnnouncedVersion}));
  return {};
}

Result<SyncOffer> PrimaryConnection::RequestStream(commands::LineReader& replies,
                                                   const PrimaryPosition& position, bool promotes) {
  constexpr std::string_view kFull = "+FULLRESYNC ";
  constexpr std::string_view kContinue = "+CONTINUE";
  const bool resumes = !position.id.empty();
  const std::string next = resumes ? std::to_string(position.offset + 1) : "-1";
  const std::string_view id = resumes ? std::string_view(position.id) : "?";
  psync_answer_ = "";
  const std::string reply = HF_TRY(promotes ? Ask(replies, {"PSYNC", id, next, "FAILOVER"})
                                            : Ask(replies, {"PSYNC", id, next}));
  psync_answer_ = reply;
  SyncOffer offer{.full = reply.starts_with(kFull), .id = position.id, .offset = position.offset};
  if (offer.full) {
    HF_TRY_STATUS(ParseFullResync(std::string_view(reply).substr(kFull.size()), offer));
    HF_TRY_STATUS(AwaitFile(replies, "PSYNC", offer));
    return offer;
  }
  if (!promotes && LacksPsync(reply)) {
    // The stream of SYNC has no ID, so it gets one that only this store's own replicas will know.
    offer = {.full = true, .id = NewStreamId(core_.random()), .offset = 0};
    Send({"SYNC"});
    const Status awaited =
        failure_ ? std::unexpected(*failure_) : AwaitFile(replies, "SYNC", offer);
    // A primary that ends its file with a mark waits for an acknowledgement. Any other one may not
    // know the command, and would answer it within the stream.
    sends_nothing_ = offer.end_mark.empty();
    if (awaited) return offer;
    return MakeError(
        ErrorCode::kUnavailable,
        fmt::format("{}, and SYNC failed too: {}", UnexpectedReply("PSYNC", reply).error().message,
                    awaited.error().message));
  }
  if (!resumes || !reply.starts_with(kContinue)) return UnexpectedReply("PSYNC", reply);
  if (reply.size() > kContinue.size()) offer.id = reply.substr(kContinue.size() + 1);
  if (!IsReplicationId(offer.id)) return UnexpectedReply("PSYNC", reply);
  return offer;
}

Status PrimaryConnection::AwaitFile(commands::LineReader& replies, std::string_view request,
                                    SyncOffer& offer) {
  control_.UpdateFigures([](auto& figures) { figures.state = commands::LinkState::kTransfer; });
  const Result<std::string> header = NextReply(replies);
  if (!header)
    return MakeError(ErrorCode::kUnavailable, "no RDB file came: " + header.error().message);
  return ParseRdbHeader(request, *header, offer);
}

void PrimaryConnection::Fail(Error error) {
  if (failure_) return;
  failure_ = std::move(error);
  link_.reset();
  if (std::exchange(listed_, false)) core_.clients().Remove(session_);
}

void PrimaryConnection::Send(std::initializer_list<std::string_view> command) {
  if (failure_ || sends_nothing_) return;
  std::string bytes;
  AppendRequest(bytes, {command.begin(), command.size()});
  const Status sent = link_->Write(bytes, MakeIoTimeout());
  if (sent) return;
  Drain();  // The primary may have sent more before it went away.
  Fail(sent.error());
}

size_t PrimaryConnection::Receive(std::span<char> room, std::chrono::milliseconds wait) {
  if (failure_) return 0;
  const Result<size_t> read =
      Wanted() ? link_->Read(room, wait) : MakeError(ErrorCode::kUnavailable, "it was closed here");
  const int64_t now_ms = core_.clock().MonotonicMs();
  const int64_t timeout_s = core_.config().Integer("repl-timeout");
  if (!read) {
    Fail(read.error());
  } else if (*read > 0) {
    last_input_ms_ = now_ms;
    session_.shared.last_interaction_ms.store(now_ms, std::memory_order_relaxed);
    control_.UpdateFigures([&](auto& figures) {
      figures.last_input_ms = now_ms;
      figures.input_bytes += *read;
    });
  } else if (std::chrono::milliseconds(now_ms - last_input_ms_) > std::chrono::seconds(timeout_s)) {
    Fail({ErrorCode::kUnavailable,
          fmt::format("the primary has been silent for {} seconds (repl-timeout)", timeout_s)});
  }
  return read.value_or(0);
}

Result<size_t> PrimaryConnection::Read(std::span<char> room, std::chrono::milliseconds wait) {
  if (spool_.size() > 0) return spool_.Pop(room);
  const size_t read = Receive(room, wait);
  if (failure_) return std::unexpected(*failure_);
  return read;
}

void PrimaryConnection::Drain() {
  constexpr size_t kPieceBytes = 128 << 10;
  constexpr int kMostPieces = 64;  // A primary that never pauses must not keep the thread here.
  drained_.resize(kPieceBytes);
  for (int i = 0; i < kMostPieces && !spool_.full(); ++i) {
    const size_t read = Receive(drained_, {});
    if (read == 0) return;
    spool_.Push(std::string_view(drained_).substr(0, read));
  }
}

}  // namespace holdfast
