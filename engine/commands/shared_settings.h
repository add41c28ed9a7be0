// Commands use this interface to read and change the users and parameters that the nodes of a
// cluster share. The store implements it. Records are texts that only the store interprets, and an
// error is a sentence for the client.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::commands {

class SharedSettings {
 public:
  // Which kinds of parameters a CONFIG SET names.
  struct NamedKinds {
    bool shared = false;
    bool local = false;
  };
  static NamedKinds KindsOfConfigSet(std::span<const std::string_view> args);

  virtual ~SharedSettings() = default;

  // ---- for any thread
  // The level of this store, which may not be committed yet on a leader.
  virtual uint32_t level() const = 0;
  // The users and shared parameters that are in force on this node, and those with which the node
  // was started.
  virtual std::string CurrentRecord() const = 0;
  virtual std::string ConfiguredRecord() const = 0;
  // Names the settings of this node's configuration that are not in force. It is empty if the two
  // have been equal at some time since the node started.
  virtual std::string IgnoredSettings() const = 0;
  // Names the password or the users that were changed in this node's configuration, and that the
  // cluster has not taken over. Unlike the former, this outlasts a restart.
  virtual std::string UnappliedUsers() const = 0;

  // ---- for the commands whose changes the leader logs. They do nothing for other commands.
  // Puts all users and shared parameters of a record in force, or none of them.
  virtual Status Replace(std::string_view record) = 0;
  // Fails if this node has only a part of the user's rules, which a change would then publish.
  virtual Status CheckUser(std::string_view name) = 0;
  virtual Status RaiseLevel(uint32_t level) = 0;
  // The other nodes are to close the connections whose login the command has revoked.
  virtual void EndRevokedLogins() = 0;
};

}  // namespace holdfast::commands
