// The DbSession of an open store. One thread uses it at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/embed/batch_run.h"
#include "engine/embed/embedded_subscriber.h"
#include "engine/embed/session_door.h"
#include "engine/embed/session_mailbox.h"
#include "engine/session/session.h"
#include "holdfast/db.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast {

class RespStream;

class EmbeddedSession final : public DbSession {
 public:
  explicit EmbeddedSession(std::shared_ptr<SessionDoor> door);
  ~EmbeddedSession() override;
  EmbeddedSession(const EmbeddedSession&) = delete;
  EmbeddedSession& operator=(const EmbeddedSession&) = delete;

  Reply Execute(std::span<const std::string_view> args) override;
  std::vector<Reply> ExecuteAll(
      std::span<const std::span<const std::string_view>> commands) override;
  void SetProtocol(int version) override { session_->SetProtocol(version); }
  std::optional<Reply> NextMessage(int64_t timeout_ms) override;
  void Interrupt() override;
  // Makes a read of the stream return, but leaves a blocking command waiting. Any thread.
  void WakeReader();

  // Like Execute, but the reply keeps the types that the command gave it, even in RESP2.
  Reply ExecuteKeepingTypes(std::span<const std::string_view> args);

  // The first call turns the session into a stream for good. After that, Execute, ExecuteAll and
  // NextMessage return errors.
  RespStream& stream();
  // Ends the stream, if there is one, after an exception has left it.
  void AbortStream();

  // Creates a descriptor that is readable while NextMessage may have something to return. The
  // session owns it. The caller calls UpdateDescriptor after each NextMessage.
  Result<int> OpenDescriptor();
  void UpdateDescriptor();
  // Makes the descriptor readable until the next UpdateDescriptor.
  void SignalDescriptor();
  bool InForkedChild() const { return door_->InForkedChild(); }

 private:
  const std::shared_ptr<SessionDoor> door_;
  const std::shared_ptr<SessionMailbox> mailbox_ = std::make_shared<SessionMailbox>();
  std::unique_ptr<EmbeddedSubscriber> subscriber_;
  std::unique_ptr<commands::Session> session_;
  std::unique_ptr<RespStream> stream_;
  size_t last_executor_ = 0;
  BatchRun::Buffers batch_buffers_;
};

}  // namespace holdfast
