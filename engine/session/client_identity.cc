#include "engine/session/client_identity.h"

#include <atomic>
#include <utility>

#include "engine/session/client_state.h"

namespace holdfast::commands {

// Only the session's own thread changes the two names, so it may read them without the mutex.
ClientIdentity::ClientIdentity(const Session& session)
    : id_(session.id),
      written_position_(session.written_position),
      user_(session.user),
      user_as_of_(session.user_as_of),
      free_as_of_(session.free_as_of),
      user_name_(session.shared.user),
      name_(session.shared.name),
      peer_address_(PeerAddress(session)),
      database_(session.database),
      protocol_(session.protocol),
      consistency_(session.consistency),
      tracking_(session.shared.tracking.load(std::memory_order_relaxed)),
      authenticated_(session.authenticated),
      is_applier_(session.is_applier),
      has_socket_(session.has_socket),
      no_touch_(session.shared.no_touch.load(std::memory_order_relaxed)),
      caching_given_(session.caching_given) {}

void ClientIdentity::MoveTo(Session& other) {
  other.may_block = false;
  other.id = id_;
  other.written_position = written_position_;
  other.user = std::move(user_);
  other.user_as_of = user_as_of_;
  other.free_as_of = free_as_of_;
  other.shared.user = std::move(user_name_);
  other.shared.name = std::move(name_);
  other.peer_address = std::move(peer_address_);
  other.SetDatabase(database_);
  other.SetProtocol(protocol_);
  other.consistency = consistency_;
  other.shared.tracking.store(tracking_, std::memory_order_relaxed);
  other.authenticated = authenticated_;
  other.is_applier = is_applier_;
  other.has_socket = has_socket_;
  other.shared.no_touch.store(no_touch_, std::memory_order_relaxed);
  other.caching_given = caching_given_;
}

}  // namespace holdfast::commands
