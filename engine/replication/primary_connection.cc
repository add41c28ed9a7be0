#include "engine/replication/primary_connection.h"

#include <utility>

#include "engine/core/data_set_id.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

// Managed services and proxies word it in their own ways.
bool LacksPsync(std::string_view reply) {
  return (reply.starts_with("-ERR") || reply.starts_with("-NOPERM")) && reply.contains("command");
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

Status PrimaryConnection::Open() {
  HF_TRY_STATUS(Connect());
  control_.UpdateFigures([](auto& figures) { figures.state = commands::LinkState::kHandshake; });
  return Introduce();
}

bool PrimaryConnection::ShowsStream(std::string_view id) {
  const Result<std::string> info = redis_->AskForText({"INFO", "replication"});
  return info && info->contains("master_replid:" + std::string(id));
}

Result<SyncOffer> PrimaryConnection::Start(const PrimaryPosition& position, bool promotes) {
  SyncOffer offer = HF_TRY(RequestStream(position, promotes));
  const int64_t now_ms = core_.clock().MonotonicMs();
  control_.UpdateFigures([now_ms](auto& figures) { figures.last_input_ms = now_ms; });
  session_.connection = this;
  session_.shared.peer_role = commands::PeerRole::kPrimary;
  session_.shared.no_evict = true;
  session_.shared.user = "(superuser)";
  core_.clients().Add(session_, now_ms);
  listed_ = true;
  return offer;
}

Status PrimaryConnection::Connect() {
  HF_CHECK(redis_ == nullptr);
  const config::Config& config = core_.config();
  const std::string password = config.Text("masterauth");
  const RedisAccess access{.dialer = core_.parts().dialer,
                           .tls = config.Bool("tls-replication"),
                           .user = password.empty() ? "" : config.Text("masteruser"),
                           .password = password,
                           .timeout = std::chrono::seconds(config.Integer("repl-timeout")),
                           .login_advice = "; set 'masterauth', and 'masteruser' for a user"};
  if (access.dialer == nullptr)
    return MakeError(ErrorCode::kUnavailable, "the store has no network");
  const auto is_wanted = [this] { return control_.IsCurrent(job_) && !session_.shared.Leaves(); };
  redis_ = HF_TRY(RedisConnection::Open(access, primary_, is_wanted));
  fd_ = redis_->FileDescriptor();
  return {};
}

Status PrimaryConnection::Introduce() {
  HF_TRY(redis_->Ask({"PING"}, "-NOPERM"));
  const config::Config& config = core_.config();
  int64_t port = config.Integer("replica-announce-port");
  if (port == 0 && config.Bool("tls-replication")) port = config.Integer("tls-port");
  if (port == 0) port = config.Integer("port");
  // A primary may not know these options, and can serve the stream without them.
  HF_TRY(redis_->Ask({"REPLCONF", "listening-port", IntegerText(port).view()}, "-"));
  if (const std::string address = config.Text("replica-announce-ip"); !address.empty())
    HF_TRY(redis_->Ask({"REPLCONF", "ip-address", address}, "-"));
  return {};
}

Result<SyncOffer> PrimaryConnection::RequestStream(const PrimaryPosition& position, bool promotes) {
  Result<SyncOffer> offer = redis_->RequestStream(position.id, position.offset, promotes);
  psync_answer_ = redis_->psync_answer();
  const bool needs_rdb = offer ? offer->full : !promotes && LacksPsync(psync_answer_.value_or(""));
  if (!needs_rdb) return offer;
  control_.UpdateFigures([](auto& figures) { figures.state = commands::LinkState::kTransfer; });
  if (offer) {
    HF_TRY_STATUS(redis_->AwaitRdb("PSYNC", *offer));
    return offer;
  }
  // The stream of SYNC has no ID, so it gets one that only this store's own replicas will know.
  SyncOffer fallback{.full = true, .id = NewStreamId(core_.random()), .offset = 0};
  Status awaited = redis_->Send({"SYNC"});
  if (awaited) awaited = redis_->AwaitRdb("SYNC", fallback);
  // A primary that ends its file with a mark waits for an acknowledgement. Any other one may not
  // know the command, and would answer it within the stream.
  sends_nothing_ = fallback.end_mark.empty();
  if (awaited) return fallback;
  offer.error().message += ", and SYNC failed too: " + awaited.error().message;
  return offer;
}

void PrimaryConnection::Fail(Error error) {
  if (failure_) return;
  failure_ = std::move(error);
  redis_.reset();
  if (std::exchange(listed_, false)) core_.clients().Remove(session_);
}

void PrimaryConnection::Send(std::initializer_list<std::string_view> command) {
  if (failure_ || sends_nothing_) return;
  const Status sent = redis_->Send(command);
  if (sent) return;
  Drain();  // The primary may have sent more before it went away.
  Fail(sent.error());
}

size_t PrimaryConnection::Receive(std::span<char> room, std::chrono::milliseconds wait) {
  if (failure_) return 0;
  redis_->set_timeout(std::chrono::seconds(core_.config().Integer("repl-timeout")));
  const Result<size_t> read = redis_->Read(room, wait);
  if (!read) {
    Fail(read.error());
  } else if (*read > 0) {
    const int64_t now_ms = core_.clock().MonotonicMs();
    session_.shared.last_interaction_ms.store(now_ms, std::memory_order_relaxed);
    control_.UpdateFigures([&](auto& figures) {
      figures.last_input_ms = now_ms;
      figures.input_bytes += *read;
    });
  }
  return read.value_or(0);
}

Result<size_t> PrimaryConnection::Read(std::span<char> room, std::chrono::milliseconds wait) {
  if (spool_.size() > 0) {
    Result<size_t> taken = spool_.Pop(room);
    ShowSpoolSize();
    return taken;
  }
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
    ShowSpoolSize();
  }
}

void PrimaryConnection::ShowSpoolSize() {
  const uint64_t bytes = spool_.disk_bytes();
  if (std::exchange(shown_spool_bytes_, bytes) == bytes) return;
  control_.UpdateFigures([bytes](auto& figures) { figures.spool_bytes = bytes; });
}

}  // namespace holdfast
