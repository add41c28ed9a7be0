// The DbSession of an embedded node. It is a client of its own node, so its commands are forwarded
// to the leader like those of any client. It connects when it is first used, and again after the
// node has closed its connection. One thread uses it at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/embed/pollable_session.h"
#include "engine/embed/session_mailbox.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"
#include "server/cluster/embed/message_queue.h"
#include "server/cluster/embed/node_access.h"
#include "server/cluster/embed/node_socket.h"
#include "server/cluster/embed/session_state.h"

namespace holdfast::cluster {

class NodeSession final : public PollableSession {
 public:
  explicit NodeSession(std::shared_ptr<NodeAccess> node) : node_(std::move(node)) {}
  ~NodeSession() override;
  NodeSession(const NodeSession&) = delete;
  NodeSession& operator=(const NodeSession&) = delete;

  Reply Execute(Arguments args) override;
  std::vector<Reply> ExecuteAll(std::span<const Arguments> commands) override;
  void SetProtocol(int version) override;
  std::optional<Reply> NextMessage(int64_t timeout_ms) override;
  void Interrupt() override;
  int MessageDescriptor() override;

 private:
  // An error of these functions has the text of a reply.
  Status RunSome(std::span<const Arguments> commands, std::vector<Reply>& replies);
  Status RunPipeline(std::span<const Arguments> commands, std::vector<Reply>& replies);
  Status RunSubscription(Arguments args, std::vector<Reply>& replies);
  Status EnsureConnected(Arguments first);
  Result<bool> SetUp(WaitDeadline until, bool logs_in);

  bool RunsAlone(Arguments args) const;
  std::optional<Reply> AwaitReply();
  void ReadMessages();
  Status Broken(uint64_t sent_before);
  void Disconnect();
  void UpdateDescriptor();

  const std::shared_ptr<NodeAccess> node_;
  SessionState state_;
  std::optional<NodeSocket> socket_;
  uint64_t client_id_ = 0;
  bool setup_incomplete_ = false;  // The connection serves only for one attempt to log in.
  bool in_call_ = false;           // It stays true if an exception has left replies unread.
  MessageQueue messages_;
  SessionMailbox interrupts_;  // Its descriptor ends a wait for the socket.
  int interrupt_fd_ = -1;
  SessionMailbox pending_;  // Its descriptor is readable while messages_ has an entry.
  int pending_fd_ = -1;
  int message_fd_ = -1;  // This epoll instance watches pending_ and the socket.
  bool reported_error_ = false;
};

}  // namespace holdfast::cluster
