// What another session needs in order to run commands in the name of a client: its rights, its
// database and its settings. It is a fifth of the size of a Session.
//
// The client's own thread takes the copy, which any one thread may then use. Nothing here can fail.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/session/session.h"

namespace holdfast::commands {

class ClientIdentity {
 public:
  explicit ClientIdentity(const Session& session);

  // Makes `other`, which is new, act for the client. It may not wait for keys. Only database()
  // may be called afterwards.
  void MoveTo(Session& other);
  int database() const { return database_; }

 private:
  uint64_t id_;
  uint64_t written_position_;  // WAITAOF is asked about the client's writes.
  std::shared_ptr<const acl::User> user_;
  uint64_t user_as_of_;
  uint64_t free_as_of_;
  std::string user_name_;
  std::string name_;
  std::string peer_address_;
  int database_;
  int protocol_;
  std::optional<config::ReadConsistency> consistency_;
  uint8_t tracking_;
  bool authenticated_;
  bool is_applier_;
  bool has_socket_;
  bool no_touch_;
  bool caching_given_;
};

inline void ActFor(const Session& session, Session& other) {
  ClientIdentity(session).MoveTo(other);
}

}  // namespace holdfast::commands
