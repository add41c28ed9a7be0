#include "server/net/event_loop.h"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <asio/post.hpp>
#include <chrono>
#include <utility>

#include "engine/execution/stages/deferred_command.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"
#include "server/net/forward/twin_server.h"

namespace holdfast::server {
namespace {

constexpr int kEventsPerTurn = 512;
constexpr int kTurnsPerWakeup = 16;  // After so many turns, Asio's other handlers get to run.
constexpr uint32_t kGoneEvents = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
constexpr auto kCronInterval = std::chrono::milliseconds(100);
// After this time, the rest of a pipeline of queued scripts waits for the next turn.
constexpr auto kScriptTimePerTurn = std::chrono::milliseconds(1);
constexpr auto kDrainInterval = std::chrono::milliseconds(1);
// The clients of a shared store send their unanswered commands to the next owner only if they have
// received this. Other clients take LOADING to mean that they should try again.
constexpr std::string_view kHandoverNotice =
    "-LOADING the store is moving to another process; unanswered commands did not run\r\n";

// Makes the connection close after the replies of the commands that have run or are running. A
// blocked command is claimed, so that no writer gives it an element that would not be delivered.
void EndAfterReplies(Connection& connection) {
  commands::Session& session = connection.session();
  DeferredCommand* deferred = connection.parked ? session.deferred.get() : nullptr;
  const bool runs_on_leader = connection.forwarding().links != nullptr &&
                              connection.forwarding().links->IsRunningBatch() &&
                              !session.shared.blocked.load(std::memory_order_relaxed);
  const bool reply_follows =
      runs_on_leader || (deferred != nullptr && (!deferred->waits() || !deferred->Claim()));
  if (!reply_follows && !connection.closing && connection.forwarding().twin_server != nullptr)
    connection.forwarding().twin_server->End();
  (reply_follows ? session.close_after_reply : connection.closing) = true;
}

// A client is not read while the leader runs its batch, so a pipeline of long values would need a
// commit for each read. Returns false if the client has ended its input before this call.
bool ReceiveRequests(Connection& connection) {
  constexpr size_t kFullReadBytes = 16 << 10;
  constexpr size_t kMostReadAheadBytes = 1 << 20;
  if (!connection.Receive()) return false;
  if (connection.forwarding().links == nullptr) [[likely]]
    return true;
  for (size_t before = 0;;) {
    const size_t pending = connection.input().Pending().size();
    if (pending - before < kFullReadBytes || pending >= kMostReadAheadBytes) return true;
    before = pending;
    if (!connection.Receive()) return true;  // The next read reports the end again.
  }
}

}  // namespace

EventLoop::EventLoop(Store& store, ClientMemory& client_memory, asio::io_context& context,
                     Poller& poller, const std::shared_ptr<mail::Mailbox>& mailbox,
                     ConnectionCounts& counts, HostProgram* host, PeerTlsSource peer_tls,
                     TwinOutcomes& twin_outcomes)
    : store_(store),
      context_(context),
      poller_(poller),
      counts_(counts),
      executor_(store.execution()),
      inbox_(store.core().pubsub(), mailbox),
      groups_(store),
      tunnel_client_(context, peer_tls),
      tunnel_server_(store, context, counts.tunnels,
                     [this](std::unique_ptr<TunnelSocket> socket, const std::string& peer_address) {
                       OpenTunnelledTwin(std::move(socket), peer_address);
                     }),
      connections_(store, client_memory, executor_.statistics(), inbox_, host),
      handshakes_(store, connections_),
      log_waiters_(store.core().log(), connections_),
      parked_(store, connections_),
      flow_(store, client_memory.flow(), connections_, parked_),
      forwarder_({.store = store,
                  .executor = executor_,
                  .connections = connections_,
                  .parked = parked_,
                  .dials = dials_,
                  .tunnels = tunnel_client_,
                  .groups = groups_,
                  .context = context,
                  .peer_tls = std::move(peer_tls),
                  .outcomes = twin_outcomes,
                  .failure_log = forwarding_failure_log_,
                  .request_turn = [this] { RequestTurn(); }}),
      runner_(store, executor_, connections_, parked_, flow_, forwarder_),
      standby_(context, [this] { OnTakeover(); }),
      // A listener of an embedded store must stop within its timeout, even if the disk hangs.
      syncer_(store.core().log(), store.clock(), standby_, host == nullptr),
      scripts_(store.execution(), executor_, standby_, host == nullptr),
      cron_timer_(context),
      retry_timer_(context),
      drain_timer_(context) {
  AwaitEvents();
  ArmCronTimer();
}

void EventLoop::UseSpareThread(SpareThread& spare, size_t thread) {
  mover_ =
      std::make_unique<ConnectionMover>(spare, thread, store_.clients(), connections_, poller_);
}

void EventLoop::Open(int fd, ConnectionAddresses addresses, std::unique_ptr<tls::Channel> channel) {
  Connection& connection = connections_.Add(fd, std::move(addresses), std::move(channel));
  if (cron_rests_) ArmCronTimer();
  if (drain_deadline_ || !poller_.Add(connection)) Close(connection);
}

// The tunnel has shown a certificate of the cluster, which gives full rights until a preamble names
// a user.
void EventLoop::OpenTunnelledTwin(std::unique_ptr<TunnelSocket> socket,
                                  const std::string& peer_address) {
  if (drain_deadline_) return;
  TunnelSocket& added = *socket;
  counts_.twins.fetch_add(1, std::memory_order_relaxed);
  Connection& connection = connections_.Add(-1,
                                            {.peer = peer_address,
                                             .local = std::string(kTwinLocalAddress),
                                             .tls = true,
                                             .full_rights = true,
                                             .twin = true},
                                            nullptr, std::move(socket));
  added.SetHandler(
      [this, &connection](TunnelSocket::Event event) { OnTunnelEvent(connection, event); });
}

void EventLoop::OnTunnelEvent(Connection& connection, TunnelSocket::Event event) {
  switch (event) {
    case TunnelSocket::Event::kReadable:
      NoteBufferedInput(connection);
      break;
    case TunnelSocket::Event::kWritable:
      if (connection.WantsWrite()) connections_.Touch(connection);
      break;
    case TunnelSocket::Event::kEnded:
      // It is closed at once, so that a later request cannot give its blocked command an element.
      connection.broken = connection.closing = true;
      connections_.Touch(connection);
      AnswerTouched();
      break;
  }
  if (HasWork()) RequestTurn();
}

void EventLoop::Close(Connection& connection) {
  if (!connection.InTunnel()) {
    poller_.Remove(connection);
    if (drain_deadline_ && !connection.broken) lingering_.KeepIfSending(connection.fd());
    if (drain_deadline_ && connection.session().asked_to_stop)
      shutdown_sockets_.push_back(connection.KeepSocket());
  }
  executor_.ReleaseLoads(connection.session());
  executor_.DropDeferred(connection.session());
  executor_.ResetTransaction(connection.session());
  log_waiters_.Forget(connection);
  parked_.Forget(connection);
  flow_.Forget(connection);
  handshakes_.Forget(connection);
  if (connection.reads_on) HF_CHECK(std::erase(unread_, &connection) == 1);
  ConnectionCounts& counts = connection.addresses().movable ? mover_->spare().counts() : counts_;
  std::atomic<size_t>& count = counts.Of(connection.addresses());
  connections_.Erase(connection);
  HF_CHECK(count.fetch_sub(1, std::memory_order_relaxed) > 0);
}

void EventLoop::Drain(std::chrono::steady_clock::time_point deadline) {
  HF_CHECK(!drain_deadline_);
  drain_deadline_ = deadline;
  if (mover_ != nullptr) mover_->StopReceiving();
  for (Connection* connection : connections_.All()) {
    connection->gets_handover_notice =
        connections_.SharingHost() != nullptr && !connection->closing;
    EndAfterReplies(*connection);
    connections_.Touch(*connection);
  }
  AnswerTouched();
  StopWhenDrained();
}

// No event reports that a peer has acknowledged all output, so this polls.
void EventLoop::StopWhenDrained() {
  if (connections_.Any() == nullptr) tunnel_server_.CloseFinished(lingering_);
  lingering_.CloseFinished();
  const bool drained =
      connections_.Any() == nullptr && tunnel_server_.empty() && lingering_.empty();
  if (drained || std::chrono::steady_clock::now() >= *drain_deadline_) return context_.stop();
  drain_timer_.expires_after(kDrainInterval);
  drain_timer_.async_wait([this](asio::error_code error) {
    if (!error) StopWhenDrained();
  });
}

std::vector<int> EventLoop::CloseAll() {
  if (mover_ != nullptr) mover_->StopReceiving();
  connections_.TakeTouched([](const Connection&) {});
  while (Connection* connection = connections_.Any()) {
    if (connection->session().asked_to_stop && !drain_deadline_ && !connection->InTunnel())
      shutdown_sockets_.push_back(connection->KeepSocket());
    Close(*connection);
  }
  HF_DCHECK(unread_.empty() && !parked_.AnyResumed());
  // Publishers on other threads may be waiting until this thread has taken its messages.
  while (inbox_.HasLetters()) inbox_.Read([](const mail::Letter&) {});
  ChargeBudget(0);
  return std::exchange(shutdown_sockets_, {});
}

void EventLoop::AwaitEvents() {
  poller_.AwaitEvents([this](asio::error_code error) {
    if (error) return;
    RunTurns();
    AwaitEvents();
  });
}

void EventLoop::ArmRetryTimer() {
  if (parked_.next_retry_ns() >= retry_timer_ns_) [[likely]]
    return;
  retry_timer_ns_ = parked_.next_retry_ns();
  retry_timer_.expires_after(
      std::chrono::nanoseconds(retry_timer_ns_ - store_.clock().MonotonicNs()));
  retry_timer_.async_wait([this](asio::error_code error) {
    // If the timer was set again just as it expired, an earlier handler may have done the work.
    if (error || retry_timer_ns_ == RetrySchedule::kNever) return;
    parked_.ResumeDue(std::exchange(retry_timer_ns_, RetrySchedule::kNever));
    RunTurns();
  });
}

// The timeouts of connections need a check each second. A node of a cluster also has to notice a
// new leader, so its timer never rests.
void EventLoop::ArmCronTimer(bool rests) {
  constexpr std::chrono::seconds kRestWithConnections{1};
  cron_rests_ = rests;
  std::chrono::milliseconds interval = kCronInterval;
  if (rests)
    interval = connections_.All().empty() ? IdleDetector::kIdlePause : kRestWithConnections;
  cron_timer_.expires_after(interval);
  cron_timer_.async_wait([this](asio::error_code error) {
    if (error) return;
    Cron();
    ArmCronTimer(store_.core().idle_detector().is_idle() && store_.services().cluster == nullptr);
  });
}

// The twins whose output has arrived at the same time share one turn.
void EventLoop::RequestTurn() {
  if (std::exchange(turn_requested_, true)) return;
  asio::post(context_, [this] {
    turn_requested_ = false;
    RunTurns();
  });
}

void EventLoop::Cron() {
  if (store_.services().cluster != nullptr) {
    shard_subscriptions_.EndDeparted(store_.core(), connections_);
    forwarder_.CheckLeader();
    AnswerTouched();
  }
  for (Connection* connection : connections_.Sweep()) Close(*connection);
  for (Connection* connection : flow_.Sweep()) EndOverBudget(*connection);
  connections_.EvictIfOverLimit();
  AnswerTouched();
  ChargeBudget(0);
  if (mover_ != nullptr) mover_->Rebalance();
  connections_.budget().AddBuffers(store_.core().pubsub().TakeGrowth());
  if (HasWork()) inbox_.mailbox()->Wake();
  ArmRetryTimer();
}

void EventLoop::EndOverBudget(Connection& connection) {
  store_.core().Report(
      LogLevel::kNotice,
      "Closing a client, because its buffers exceed the request budget: " +
          commands::ClientLine(connection.session(), store_.clock().MonotonicMs()));
  store_.statistics().evicted_clients.fetch_add(1, std::memory_order_relaxed);
  connection.broken = connection.closing = true;
  connections_.Touch(connection);
}

void EventLoop::RunTurns() {
  HF_DCHECK(!scripts_.Any() && !syncer_.announced());
  if (cron_rests_) [[unlikely]]
    ArmCronTimer();
  inbox_.mailbox()->Attend();
  awaits_credit_ = false;
  turns_left_ = kTurnsPerWakeup;
  ContinueTurns();
}

void EventLoop::ContinueTurns() {
  while (turns_left_-- > 0 && !syncer_.announced() && !awaits_credit_ && Turn()) {
    if (scripts_.Any()) return;  // RunBlockingWork goes on from here.
    FinishTurn();
  }
  PrepareToSleep();
}

void EventLoop::PrepareToSleep() {
  mail::Mailbox& mailbox = *inbox_.mailbox();
  if (!mailbox.Rest() || HasWork()) mailbox.Wake();
  ArmRetryTimer();
}

void EventLoop::RunBlockingWork() {
  while (scripts_.Any() && RunQueuedScripts()) {
    FinishTurn();
    ContinueTurns();
  }
  if (!syncer_.announced()) return;
  const aof::InlineSync sync = syncer_.Sync(log_waiters_.NewestPosition());
  AnswerLogWaiters();
}

// Returns false if the standby thread has taken over, and has finished the turn.
bool EventLoop::RunQueuedScripts() {
  const auto deadline = std::chrono::steady_clock::now() + kScriptTimePerTurn;
  while (scripts_.Any()) {
    if (!scripts_.Run()) return false;
    executor_.BeginTurn();  // Later commands must not see an earlier time than the scripts did.
    ReadLetters();
    if (std::chrono::steady_clock::now() >= deadline) continue;
    runner_.GatherResumed();
    runner_.RunBatch();
  }
  return true;
}

void EventLoop::OnTakeover() {
  if (!scripts_.running()) return AnswerLogWaiters();
  FinishTurn();
  PrepareToSleep();
}

// The replies that the log does not cover yet go on waiting, this time for a letter.
void EventLoop::AnswerLogWaiters() {
  log_waiters_.ReleaseAll();
  AnswerTouched();
  ChargeBudget();
  if (HasWork()) inbox_.mailbox()->Wake();
  ArmRetryTimer();
}

int EventLoop::TakeEvents(epoll_event* events) {
  int ready = poller_.TakeEvents(events, kEventsPerTurn);
  if (ready > 0 || HasWork() || !busy_poll_.Begin()) return ready;
  const auto deadline = std::chrono::steady_clock::now() + BusyPoll::kDuration;
  while (ready <= 0 && !HasWork() && std::chrono::steady_clock::now() < deadline)
    ready = poller_.TakeEvents(events, kEventsPerTurn);
  busy_poll_.NoteResult(ready > 0);
  return ready;
}

// Runs steps 1 and 2 of a turn. Returns false if there was nothing to do.
bool EventLoop::Turn() {
  std::array<epoll_event, kEventsPerTurn> events;
  const int ready = TakeEvents(events.data());
  if (ready <= 0 && !HasWork()) return false;
  const auto started = std::chrono::steady_clock::now();
  answered_in_turn_ = 0;
  executor_.BeginTurn();
  runner_.BeginTurn();
  const bool has_postponed = flow_.BeginIteration();
  handshakes_.BeginTurn();
  scripts_.BeginTurn();
  // Messages that were sent before these requests arrived must precede their replies.
  if (inbox_.HasLetters()) [[unlikely]]
    ReadLetters();
  if (has_postponed) [[unlikely]] {
    runner_.GatherResumed();
    runner_.RunBatch();
  }
  if (!unread_.empty()) [[unlikely]]
    ReadBufferedInput();
  for (int i = 0; i < ready; ++i) {
    const epoll_event& event = events[static_cast<size_t>(i)];
    // An event without a connection comes from the mailbox.
    if (event.data.ptr != nullptr)
      OnSocket(*static_cast<Connection*>(event.data.ptr), event.events);
  }
  if (parked_.AnyResumed()) [[unlikely]]
    runner_.GatherResumed();
  runner_.RunBatch();
  // Scripts run one at a time, so another thread would not help them.
  if (mover_ != nullptr && !executor_.script_lock().held()) {
    mover_->NoteWork(ready, std::chrono::steady_clock::now() - started,
                     std::chrono::nanoseconds(executor_.InlineReadNs()));
  }
  return true;
}

void EventLoop::FinishTurn() {
  syncer_.Announce();
  scripts_.EndTurn();
  executor_.EndTurn();
  if (inbox_.HasLetters()) ReadLetters();
  AnswerTouched();
  connections_.EvictIfOverLimit();
  AnswerTouched();
  ChargeBudget();
  busy_poll_.NoteTurn(runner_.requests_in_turn(), answered_in_turn_);
}

void EventLoop::OnSocket(Connection& connection, uint32_t events) {
  connections_.Touch(connection);
  if ((events & (EPOLLIN | kGoneEvents)) == 0 || connection.has_read) return;
  if (connection.InHandshake() && !handshakes_.Continue(connection)) return;
  if (connection.BuffersRequests()) [[unlikely]] {
    if (connection.Receive()) {
      if (flow_.HasTooMuchInput(connection)) EndOverBudget(connection);
    } else if (connection.output().InPartialReply() && connection.session().deferred != nullptr) {
      connection.EndInput();
    } else {
      parked_.NotePeerGone(connection);
    }
  } else if (!connection.poll().interest().requests) {
    if ((events & kGoneEvents) != 0) parked_.NotePeerGone(connection);
    if (connection.flow.upload == FlowState::Upload::kWaiting)
      connection.broken |= (events & (EPOLLHUP | EPOLLERR)) != 0;
    if (connection.poll().interest().tls_close) parked_.CheckForTlsClose(connection);
  } else if (connection.resumed && !connection.input().Pending().empty()) {
    // The rest of its pipeline runs first, because reading the end of the input would discard it.
    return;
  } else if (connection.flow.was_held_back &&
             (connection.input().Pending().empty() ||
              connection.input().BytesOfIncompleteRequest() != 0) &&
             connections_.OverInputLimit(connection)) {
    // Redis would have run the requests that piled up during a pause, and one read may bring
    // megabytes of them. So the limit applies to what is left after they have run.
    connection.broken = true;
  } else if (!ReceiveRequests(connection)) {
    connection.EndInput();
  } else if (!connection.flow.was_held_back && connections_.OverInputLimit(connection)) {
    connection.broken = true;
  } else if (flow_.HasTooMuchInput(connection)) {
    EndOverBudget(connection);
  } else {
    connections_.EvictIfOverLimit();  // As in Redis, this comes before an oversized request runs.
    if (!connection.broken) runner_.Gather(connection);
  }
}

void EventLoop::NoteBufferedInput(Connection& connection) {
  if (connection.HasInput() && connection.poll().interest().requests &&
      !std::exchange(connection.reads_on, true))
    unread_.push_back(&connection);
}

// Input that a TLS channel has buffered precedes the input in its socket. Its requests run here,
// because the next read may move the bytes that they point to.
void EventLoop::ReadBufferedInput() {
  for (Connection* connection : std::exchange(unread_, {})) {
    HF_DCHECK(connection->reads_on);
    connection->reads_on = false;
    OnSocket(*connection, EPOLLIN);
    connection->has_read = true;
  }
  runner_.RunBatch();
}

void EventLoop::ReadLetters() {
  inbox_.Read([this](const mail::Letter& letter) { OnLetter(letter); });
}

// This only writes output and marks connections. It neither sends nor closes anything.
void EventLoop::OnLetter(const mail::Letter& letter) {
  using Kind = mail::Letter::Kind;
  if (letter.kind == Kind::kLogProgress) return log_waiters_.ReleaseAll();
  if (letter.kind == Kind::kRetry) return parked_.ResumeDue();
  Connection* connection = connections_.Find(letter.session);
  if (connection == nullptr && mover_ != nullptr) {
    mover_->Receive();
    connection = connections_.Find(letter.session);
  }
  if (connection == nullptr) return;  // It was closed after the letter was sent.
  commands::Session& session = connection->session();
  switch (letter.kind) {
    case Kind::kReady:
      return runner_.OnReady(*connection);
    case Kind::kPush:
      if (session.shared.IsReplica()) {
        connection->output().AppendStream(letter.text);
      } else if (session.shared.monitor.load(std::memory_order_relaxed)) {
        connection->output().AppendPush(letter.text->view());
      } else {
        return;  // This line for MONITOR was sent before the client's RESET.
      }
      session.log_position = std::max(session.log_position, letter.log_position);
      break;
    case Kind::kClose:
      connection->broken = true;
      [[fallthrough]];
    case Kind::kCloseAfterReply:
      connection->closing = true;
      connection->gets_handover_notice = false;  // Its command may still run on another thread.
      break;
    case Kind::kStale:
    case Kind::kStaleByItself:
    case Kind::kStaleOfOther:
    case Kind::kRedirectBroken:
      connection->output().AppendInvalidation(letter);
      break;
    case Kind::kLogProgress:
    case Kind::kRetry:
    case Kind::kMessage:
      HF_CHECK(false);
  }
  connections_.Touch(*connection);
}

void EventLoop::AnswerTouched() {
  connections_.TakeTouched([this](Connection& connection) {
    connection.has_read = false;
    if (!connection.parked) {
      connection.DropParsedInput();
      if (connection.input().TakeHasParsed()) flow_.EndUpload(connection);
    }
    SendReplies(connection);
  });
  tunnel_client_.Flush();
  tunnel_server_.Flush();
}

// Sends the output that the log covers. This destroys the connection if it has ended.
void EventLoop::SendReplies(Connection& connection) {
  const bool has_new_output = connection.output().Seal(connection.session().log_position);
  if (connection.parked && connection.HasInput() && !connection.InTunnel())
    parked_.CheckForTlsClose(connection);
  if (connection.broken) return Close(connection);
  if (!connection.Send(log_waiters_.CoveredFor(connection)) &&
      !parked_.ContinueWithoutReplies(connection))
    return Close(connection);
  if (has_new_output) NoteNewOutput(connection);
  flow_.AfterSending(connection);
  if (connection.WantsWrite() && connection.InTunnel()) awaits_credit_ = true;
  if (connection.closing && connection.OutputEmpty()) {
    if (!connection.gets_handover_notice || connection.output().failed()) return Close(connection);
    connection.gets_handover_notice = false;
    connection.output().AppendPush(kHandoverNotice);
    connection.output().Seal(0);
    if (!connection.Send(0) || connection.OutputEmpty()) return Close(connection);
  }
  if (connections_.OverOutputLimit(connection)) return Close(connection);
  if (ClientLinks* links = connection.forwarding().links.get()) links->RegulateReplies();
  poller_.Update(connection);
  NoteBufferedInput(connection);
  if (connection.output().WaitsForLog() && !connection.waiting)
    log_waiters_.Add(connection, !syncer_.announced());
}

void EventLoop::NoteNewOutput(Connection& connection) {
  const uint64_t written = connection.session().written_position;
  const bool has_written = std::exchange(connection.answered_write, written) != written;
  if (connection.output().WaitsForLog()) return;
  ++answered_in_turn_;
  if (!has_written) syncer_.NoteReader();
}

// Buffers are charged only after sending. No key should be evicted for replies that the kernel
// takes in the same turn, or for the replies of a client that is disconnected because of them.
void EventLoop::ChargeBudget(int64_t grain) {
  connections_.budget().AddBuffers(connections_.meter().TakeUnbudgetedBytes(grain));
}

}  // namespace holdfast::server
