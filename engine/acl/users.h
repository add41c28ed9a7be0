// Holds all users of a store. The Core owns it, and any thread may call it.
//
// Each name maps to an immutable User. A change replaces that object, increments the generation,
// and only then replies. A permission check reads the generation before it takes the object. So no
// command that is sent after the reply runs with the old permissions.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/denial_log.h"
#include "engine/acl/user.h"

namespace holdfast::acl {

// A user as a file has it.
struct UserEntry {
  std::string name;
  std::vector<std::string> rules;
  std::string place = {};  // its file and line, for errors; it may be empty
};

enum class LoadMode : uint8_t {
  kAll,      // these users and no others; without a default user among them there is a new one
  kReplace,  // they take the place of those of the same name; the others stay
  kMerge,    // their rules are added to what those of the same name have
};

class Users {
 public:
  using UserRef = std::shared_ptr<const User>;
  // The error is a text for the client, without its code.
  using Outcome = std::expected<void, std::string>;

  // There is the default user, who may do everything without a password.
  explicit Users(const commands::CommandTable& table);
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  // Counts the changes, from 1.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  // Whether a connection has to log in: the default user is off or has a password.
  bool LoginNeeded() const { return login_needed_.load(std::memory_order_acquire); }

  // Null: there is none.
  UserRef Find(std::string_view name) const;
  UserRef Default() const { return Find(kDefaultUser); }
  std::vector<UserRef> All() const;  // by name

  // ACL SETUSER: all rules or none. Makes the user if there is none.
  Outcome Change(std::string_view name, std::span<const std::string_view> rules);
  // False: there is no such user.
  bool Delete(std::string_view name);
  // requirepass; empty: none is needed. The password also applies to the new default user that a
  // later Load creates when its entries do not define one.
  void SetDefaultPassword(std::string_view password);
  // That password as a rule: "nopass", or "#" and its hash. Setting it changes no user.
  std::string default_password_rule() const;
  void set_default_password_rule(std::string rule);
  // All of them or none.
  Outcome Load(std::span<const UserEntry> entries, LoadMode mode);

  // Commands have come or gone: all users have the rights to them that their rules say.
  void FollowCommands();

  // A user to be built, with what new ones have.
  User NewUser(std::string_view name) const;
  // acl-pubsub-default
  void set_new_have_all_channels(bool all) {
    new_have_all_channels_.store(all, std::memory_order_relaxed);
  }

  // Whether the aclfile defined the default user when it was last loaded or saved.
  bool file_defines_default() const { return file_defines_default_.load(); }
  void set_file_defines_default(bool defines) { file_defines_default_.store(defines); }
  // Commands with a lower index existed when the store loaded its users at the start.
  size_t commands_at_start() const { return commands_at_start_.load(); }
  void set_commands_at_start(size_t count) { commands_at_start_.store(count); }

  const commands::CommandTable& table() const { return table_; }
  DenialLog& denials() { return denials_; }

 private:
  using Map = std::map<std::string, UserRef, std::less<>>;

  Outcome Build(const UserEntry& entry, LoadMode mode, std::vector<User>& built) const;
  void Put(User user);
  void Publish();

  const commands::CommandTable& table_;
  std::atomic<bool> new_have_all_channels_{false};
  std::atomic<uint64_t> generation_{1};
  std::atomic<bool> login_needed_{false};
  // Everybody reads what stands above; logins must not slow that down.
  alignas(64) mutable std::mutex mutex_;
  Map users_;  // under mutex_, as are the next two
  uint64_t next_id_ = 1;
  std::string default_password_rule_ = "nopass";  // what requirepass says
  std::atomic<bool> file_defines_default_{false};
  std::atomic<size_t> commands_at_start_{SIZE_MAX};
  DenialLog denials_;
};

}  // namespace holdfast::acl
