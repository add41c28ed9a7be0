// This class is the event loop of one I/O thread. One iteration has these steps:
//
// 1. It processes the messages that other threads have sent.
// 2. It reads all ready sockets, and executes their requests and those of resumed connections.
// 3. It hands the log its records, and processes the messages that have arrived meanwhile.
// 4. It sends the replies that the log covers, and closes the connections that have ended.
//
// Timers, tunnels and new sockets are handled between iterations, as ordinary Asio handlers. Inline
// syncs of the log and queued scripts may block, so they run between handlers. For the scripts, the
// handler returns after step 2. The IoThread creates and destroys the loop on its own thread. The
// only other thread that uses it is the StandbyThread, while the I/O thread is blocked.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/core/retry_schedule.h"
#include "engine/execution/executor.h"
#include "engine/mail/mailbox.h"
#include "engine/store.h"
#include "server/net/busy_poll.h"
#include "server/net/client_memory.h"
#include "server/net/connection.h"
#include "server/net/connection_counts.h"
#include "server/net/connection_mover.h"
#include "server/net/connection_set.h"
#include "server/net/flow_control.h"
#include "server/net/forward/dial_queue.h"
#include "server/net/forward/forwarder.h"
#include "server/net/host_program.h"
#include "server/net/inbox.h"
#include "server/net/inline_syncer.h"
#include "server/net/lingering_sockets.h"
#include "server/net/log_waiters.h"
#include "server/net/parked_connections.h"
#include "server/net/peer/tunnel_client.h"
#include "server/net/peer/tunnel_server.h"
#include "server/net/poller.h"
#include "server/net/queued_scripts.h"
#include "server/net/request_runner.h"
#include "server/net/shard_subscriptions.h"
#include "server/net/standby_thread.h"
#include "server/net/tls_handshakes.h"
#include "server/tls/channel.h"

namespace holdfast::server {

class EventLoop {
 public:
  // The loop works while `context` runs. It decrements `counts` for each closed socket.
  EventLoop(Store& store, ClientMemory& client_memory, asio::io_context& context, Poller& poller,
            const std::shared_ptr<mail::Mailbox>& mailbox, ConnectionCounts& counts,
            HostProgram* host, PeerTlsSource peer_tls, TwinOutcomes& twin_outcomes);
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // This may be called once, before the context runs. `thread` is the number of this thread.
  void UseSpareThread(SpareThread& spare, size_t thread);
  // The I/O thread must call this after each handler of the context.
  void RunBlockingWork();
  void Open(int fd, ConnectionAddresses addresses, std::unique_ptr<tls::Channel> channel);
  void OpenTunnel(int fd, const std::string& peer_address,
                  const std::shared_ptr<const tls::Context>& tls) {
    tunnel_server_.Accept(fd, peer_address, tls);
  }
  // Runs no further requests, and stops the context once all replies have been sent, or at
  // `deadline`. The replies of commands that other threads or the leader are running are waited for
  // too.
  void Drain(std::chrono::steady_clock::time_point deadline);
  // This must be called after the context has stopped. It returns duplicates of the sockets of
  // clients that sent SHUTDOWN, which the caller must close.
  std::vector<int> CloseAll();

 private:
  void AwaitEvents();
  void ArmRetryTimer();
  void ArmCronTimer(bool rests = false);
  void Cron();
  void StopWhenDrained();

  bool HasWork() const {
    return inbox_.HasLetters() || parked_.AnyResumed() || !unread_.empty() ||
           connections_.AnyTouched();
  }
  void RequestTurn();
  void RunTurns();
  void ContinueTurns();
  void PrepareToSleep();
  bool Turn();
  void FinishTurn();
  bool RunQueuedScripts();
  void OnTakeover();
  int TakeEvents(epoll_event* events);
  void OnSocket(Connection& connection, uint32_t events);
  void OpenTunnelledTwin(std::unique_ptr<TunnelSocket> socket, const std::string& peer_address);
  void OnTunnelEvent(Connection& connection, TunnelSocket::Event event);
  void NoteBufferedInput(Connection& connection);
  void ReadBufferedInput();
  void ReadLetters();
  void OnLetter(const mail::Letter& letter);
  void AnswerTouched();
  void AnswerLogWaiters();
  void SendReplies(Connection& connection);
  void NoteNewOutput(Connection& connection);
  void ChargeBudget(int64_t grain = ClientMemory::kGrain);
  void EndOverBudget(Connection& connection);
  void Close(Connection& connection);

  Store& store_;
  asio::io_context& context_;
  Poller& poller_;
  ConnectionCounts& counts_;
  // Each of these parts uses only the parts above it.
  Executor executor_;
  Inbox inbox_;
  DialQueue dials_;
  GroupDirectory groups_;
  TunnelClient tunnel_client_;
  TunnelServer tunnel_server_;
  Reminder forwarding_failure_log_;
  ConnectionSet connections_;
  TlsHandshakes handshakes_;
  LogWaiters log_waiters_;
  ParkedConnections parked_;
  FlowControl flow_;
  Forwarder forwarder_;
  RequestRunner runner_;
  StandbyThread standby_;
  InlineSyncer syncer_;
  QueuedScripts scripts_;
  std::unique_ptr<ConnectionMover> mover_;  // It is null if connections never move.
  BusyPoll busy_poll_;
  ShardSubscriptions shard_subscriptions_;
  size_t answered_in_turn_ = 0;  // It counts the connections whose output did not wait for the log.
  int turns_left_ = 0;           // Asio's other handlers run after so many more turns.
  bool turn_requested_ = false;
  bool awaits_credit_ = false;  // A twin has used up its credit, and only a handler reads more.
  // These connections have input in a TLS channel or from a tunnel, which no socket will report.
  std::vector<Connection*> unread_;
  asio::steady_timer cron_timer_;
  bool cron_rests_ = false;  // The timer has the long interval of an idle store.
  asio::steady_timer retry_timer_;
  int64_t retry_timer_ns_ = RetrySchedule::kNever;  // The time that retry_timer_ is set for.
  std::optional<std::chrono::steady_clock::time_point> drain_deadline_;  // It is set by Drain.
  asio::steady_timer drain_timer_;
  LingeringSockets lingering_;
  std::vector<int> shutdown_sockets_;  // CloseAll returns them.
};

}  // namespace holdfast::server
