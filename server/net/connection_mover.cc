#include "server/net/connection_mover.h"

#include <memory>
#include <utility>

namespace holdfast::server {
namespace {

// No list of the loop may refer to the connection, and no other thread may know its mailbox.
bool CanMoveNow(Connection& connection) {
  const commands::Session& session = connection.session();
  const bool is_busy = connection.parked || connection.resumed || !connection.flow.reads ||
                       connection.flow.pause != FlowState::Pause::kNone || connection.waiting ||
                       connection.in_turn || connection.reads_on || connection.InHandshake() ||
                       !connection.OutputEmpty() || session.loads != nullptr ||
                       session.deferred != nullptr ||
                       connection.poll().interest() != PollInterest{};
  const bool listens = connection.HearsOthers() || session.shared.tracking.load() != 0 ||
                       session.shared.monitor.load() || session.shared.IsReplica();
  return !is_busy && !listens && !connection.closing && !connection.broken;
}

}  // namespace

ConnectionMover::ConnectionMover(SpareThread& spare, size_t thread, commands::Clients& clients,
                                 ConnectionSet& connections, Poller& poller)
    : spare_(spare),
      thread_(thread),
      clients_(clients),
      connections_(connections),
      poller_(poller) {
  spare_.SetMailbox(thread_, connections_.inbox().mailbox());
}

// Cheap commands take up to three quarters of a busy thread, and sending their replies takes the
// rest. Cold reads hold no lock, so they benefit from another thread sooner. A single slow
// command does not benefit at all.
bool ConnectionMover::LoadWasHeavy() {
  constexpr int kMinSockets = 8;
  const Steady::time_point now = Steady::now();
  const Steady::duration period = now - std::exchange(since_, now);
  const bool heavy =
      sockets_ >= kMinSockets && (executing_ > period * 85 / 100 || reading_ > period / 5);
  sockets_ = 0;
  executing_ = reading_ = {};
  return heavy;
}

void ConnectionMover::Rebalance() {
  if (LoadWasHeavy()) spare_.NoteHeavyLoad();
  for (Connection* connection : connections_.All()) {
    if (!connection->addresses().movable) continue;
    const size_t target = spare_.ThreadFor(connection->fd());
    if (target == thread_ || !CanMoveNow(*connection)) continue;
    clients_.Visit(connection->session().id, [&](const commands::Session&) {
      if (connections_.inbox().HasLetters()) return;  // One of them may be for this connection.
      spare_.Send(target, [&] {
        poller_.Remove(*connection);
        return connections_.Detach(*connection);
      });
    });
  }
}

void ConnectionMover::Receive() {
  for (std::unique_ptr<Connection>& arrival : spare_.TakeArrivals(thread_)) {
    Connection& connection = connections_.Attach(std::move(arrival));
    if (poller_.Add(connection)) continue;
    connection.broken = connection.closing = true;
    connections_.Touch(connection);
  }
}

void ConnectionMover::StopReceiving() {
  spare_.SetMailbox(thread_, nullptr);
  Receive();
}

}  // namespace holdfast::server
