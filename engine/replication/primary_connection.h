// One connection to a primary: the handshake, and then its bytes in order.
//
// A primary disconnects a replica that reads too slowly, and the next attempt then starts from the
// beginning. So whenever the store is busy, Drain moves what has arrived into a Spool. The
// connection appears in CLIENT LIST as the client of type master.
//
// The link's thread owns it. Other threads call only the methods of ClientConnection.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/network.h"
#include "engine/core/core.h"
#include "engine/replication/link_control.h"
#include "engine/replication/redis_connection.h"
#include "engine/replication/spool.h"
#include "engine/session/session.h"
#include "holdfast/result.h"

namespace holdfast {

class PrimaryConnection final : private commands::ClientConnection {
 public:
  PrimaryConnection(Core& core, LinkControl& control, const LinkControl::Job& job);
  ~PrimaryConnection() override;
  PrimaryConnection(const PrimaryConnection&) = delete;
  PrimaryConnection& operator=(const PrimaryConnection&) = delete;

  // Connects and logs in. The other methods need this.
  Status Open();
  // Whether the primary shows this replication ID in INFO. It may not allow that command.
  bool ShowsStream(std::string_view id);
  // Asks for the stream after `position`, which may be void. With `promotes` it asks the other
  // server, which is this store's replica, to become the primary.
  Result<SyncOffer> Start(const PrimaryPosition& position, bool promotes);
  // It is absent unless PSYNC has been sent, and empty if there was no answer.
  const std::optional<std::string>& psync_answer() const { return psync_answer_; }
  // Returns 0 if nothing has arrived within `wait`. The error that ended the connection comes only
  // after all bytes that were received before it. Another request ends the connection too.
  Result<size_t> Read(std::span<char> room, std::chrono::milliseconds wait);
  // Moves the bytes that have arrived into the spool, without waiting.
  void Drain();
  // A failure ends the connection, and is reported by Read.
  void Send(std::initializer_list<std::string_view> command);
  uint64_t spooled_bytes() const { return spool_.size(); }

 private:
  Status Connect();
  Status Introduce();
  Result<SyncOffer> RequestStream(const PrimaryPosition& position, bool promotes);
  size_t Receive(std::span<char> room, std::chrono::milliseconds wait);
  void Fail(Error error);
  void ShowSpoolSize();

  std::string PeerAddress() const override { return primary_.Text(); }
  std::string LocalAddress() const override { return {}; }
  int FileDescriptor() const override { return fd_; }
  bool UnixSocket() const override { return false; }
  uint64_t OutputBytes() const override { return 0; }
  uint64_t SharedOutputBytes() const override { return 0; }
  uint64_t QueryBufferBytes() const override { return 0; }
  uint64_t QueryBufferFreeBytes() const override { return 0; }
  void Close(bool /*after_reply*/) override {}  // Receive notices that the session has to leave.
  void Push(BlockRef /*bytes*/, uint64_t /*log_position*/) override {}

  Core& core_;
  LinkControl& control_;
  const LinkControl::Job job_;
  const commands::Endpoint primary_;
  std::unique_ptr<RedisConnection> redis_;
  int fd_ = -1;
  std::optional<Error> failure_;
  Spool spool_;
  uint64_t shown_spool_bytes_ = 0;
  std::string drained_;
  commands::Session session_;
  bool listed_ = false;
  std::optional<std::string> psync_answer_;
  bool sends_nothing_ = false;
};

}  // namespace holdfast
