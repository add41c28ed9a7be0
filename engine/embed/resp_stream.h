// An embedded session that takes requests and returns replies in RESP. The store sees it as a
// connection, and the caller's thread does the work of that connection's I/O thread: its commands
// and their timeouts make progress only during Feed and Read.
//
// One thread at a time calls Feed and Read. The interfaces that it implements are for any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/core/retry_schedule.h"
#include "engine/embed/session_door.h"
#include "engine/embed/session_mailbox.h"
#include "engine/embed/stream_input.h"
#include "engine/embed/stream_output.h"
#include "engine/embed/stream_runner.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/load.h"
#include "engine/session/session.h"
#include "holdfast/memory.h"

namespace holdfast {

class RespStream final : private commands::ClientConnection,
                         private keyspace::LoadListener,
                         private SessionDoor::Stream {
 public:
  enum class Status : int8_t {
    kClosed = -1,  // The stream has ended.
    kOk = 0,       // Every complete request has been answered.
    kWaiting = 1,  // Read will return more replies.
  };
  struct Received {
    Status status = Status::kClosed;
    std::string_view bytes;  // They stay valid until the next call of Feed or Read.
  };

  // The session has entered the door with this mailbox. Both outlive the stream.
  RespStream(SessionDoor& door, commands::Session& session,
             std::shared_ptr<SessionMailbox> mailbox);
  // This abandons a command that is waiting.
  ~RespStream() override;
  RespStream(const RespStream&) = delete;
  RespStream& operator=(const RespStream&) = delete;

  // See hf_session_feed and hf_session_read in holdfast/c.h.
  Received Feed(std::string_view requests);
  Received Read(int64_t timeout_ms);
  // Ends the stream after an exception has left Feed or Read.
  void Abort();

 private:
  using State = StreamRunner::State;

  template <typename Work>
  Received Call(std::string_view requests, const Work& work);
  void Attach();
  void Advance();
  bool MayRetry(bool was_woken);
  void Schedule();
  bool WaitsForStorage() const;
  bool Sleep(WaitDeadline until);
  void AwaitLog();
  void Fail(std::string_view error);

  // ClientConnection
  std::string PeerAddress() const override;
  std::string LocalAddress() const override { return "embedded:0"; }
  int FileDescriptor() const override { return -1; }
  bool UnixSocket() const override { return false; }
  uint64_t OutputBytes() const override { return mailbox_->waiting_bytes(); }
  uint64_t SharedOutputBytes() const override { return 0; }
  uint64_t QueryBufferBytes() const override {
    return query_bytes_.load(std::memory_order_relaxed);
  }
  uint64_t QueryBufferFreeBytes() const override { return 0; }
  void Close(bool after_reply) override;
  void Push(BlockRef bytes, uint64_t log_position) override;
  // LoadListener
  void OnLoaded() override;
  // SessionDoor::Stream
  void Wake() override { mailbox_->Wake(); }
  void Detach(Executor& executor) override;

  SessionDoor& door_;
  commands::Session& session_;
  const std::shared_ptr<SessionMailbox> mailbox_;
  State state_ = State::kAnswered;
  size_t last_executor_ = 0;
  StreamInput input_;
  // These are empty if the store was closed before the stream began.
  std::optional<StreamOutput> output_;
  std::optional<StreamRunner> runner_;
  std::unique_ptr<RetrySchedule> schedule_;  // It is created when a command is first parked.
  int64_t expired_timer_ns_ = 0;             // See RetrySchedule::TakeDue.
  std::atomic<uint64_t> query_bytes_{0};
};

}  // namespace holdfast
