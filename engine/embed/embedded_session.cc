#include "engine/embed/embedded_session.h"

#include <utility>

#include "engine/embed/resp2_shape.h"
#include "engine/embed/resp_stream.h"

namespace holdfast {
namespace {

constexpr std::string_view kStreamError =
    "ERR this session exchanges RESP, so use hf_session_feed and hf_session_read";

}  // namespace

EmbeddedSession::EmbeddedSession(std::shared_ptr<SessionDoor> door)
    : door_(std::move(door)), session_(std::make_unique<commands::Session>()) {
  session_->SetProtocol(3);
  if (!door_->InForkedChild()) door_->Enter(*session_, mailbox_, subscriber_);
}

EmbeddedSession::~EmbeddedSession() {
  if (door_->InForkedChild()) {
    // These parts belong to a store whose threads do not exist in this process.
    static_cast<void>(stream_.release());
    static_cast<void>(session_.release());
    static_cast<void>(subscriber_.release());
  } else if (stream_ == nullptr) {
    door_->Leave(*session_);
  }
}

Reply EmbeddedSession::Execute(std::span<const std::string_view> args) {
  Reply reply = ExecuteKeepingTypes(args);
  if (session_->protocol == 2) ReshapeForResp2(reply);
  return reply;
}

Reply EmbeddedSession::ExecuteKeepingTypes(std::span<const std::string_view> args) {
  if (stream_ != nullptr) [[unlikely]]
    return MakeErrorReply(kStreamError);
  return door_->Execute(*session_, last_executor_, args);
}

std::vector<Reply> EmbeddedSession::ExecuteAll(
    std::span<const std::span<const std::string_view>> commands) {
  if (stream_ != nullptr) [[unlikely]]
    return DbSession::ExecuteAll(commands);
  return BatchRun(*door_, *session_, last_executor_, batch_buffers_).Run(commands);
}

std::optional<Reply> EmbeddedSession::NextMessage(int64_t timeout_ms) {
  if (stream_ != nullptr) return MakeErrorReply(kStreamError);
  return door_->NextMessage(*session_, last_executor_, timeout_ms);
}

// The command is answered first, so that a read which this ends returns the reply.
void EmbeddedSession::Interrupt() {
  if (door_->InForkedChild()) return;
  SessionDoor::Interrupt(*session_);
  mailbox_->Interrupt();
}

void EmbeddedSession::WakeReader() {
  if (!door_->InForkedChild()) mailbox_->Interrupt();
}

RespStream& EmbeddedSession::stream() {
  if (stream_ == nullptr) stream_ = std::make_unique<RespStream>(*door_, *session_, mailbox_);
  return *stream_;
}

void EmbeddedSession::AbortStream() {
  if (stream_ != nullptr) stream_->Abort();
}

Result<int> EmbeddedSession::OpenDescriptor() {
  const int descriptor = HF_TRY(mailbox_->OpenDescriptor());
  UpdateDescriptor();
  return descriptor;
}

// A forked child shares the descriptor with its parent, and must leave it alone.
void EmbeddedSession::UpdateDescriptor() {
  if (!door_->InForkedChild() && subscriber_ != nullptr) subscriber_->UpdateDescriptor();
}

void EmbeddedSession::SignalDescriptor() {
  if (!door_->InForkedChild()) mailbox_->Wake();
}

}  // namespace holdfast
