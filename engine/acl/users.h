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
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/denial_log.h"
#include "engine/acl/user.h"

namespace holdfast::acl {

// This is the definition of a user in a file.
struct UserEntry {
  std::string name;
  std::vector<std::string> rules;
  std::string place = {};  // Errors name this file and line. It may be empty.
};

enum class LoadMode : uint8_t {
  kAll,      // The entries replace all users. If they lack the default user, it stays as it is.
  kReplace,  // The entries replace the users of the same names, and the other users stay.
  kMerge,    // The rules of the entries are added to the users of the same names.
};

// The passwords that the aclfile gave the default user when it was last loaded or saved.
struct StoredPasswords {
  std::vector<std::string> hashes;
  bool are_outdated = false;  // CONFIG SET requirepass has replaced them since.
};

class Users {
 public:
  using UserRef = std::shared_ptr<const User>;
  // The error is a text for the client, without its code.
  using Outcome = std::expected<void, std::string>;

  // Creates the default user, who has all permissions and needs no password.
  explicit Users(const commands::CommandTable& table);
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  // Returns a number that starts at 1 and increases with each change.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  // Returns whether a connection must authenticate, because the default user is disabled or needs a
  // password.
  bool LoginNeeded() const { return login_needed_.load(std::memory_order_acquire); }

  // Returns null if there is no such user.
  UserRef Find(std::string_view name) const;
  UserRef Default() const { return Find(kDefaultUser); }
  std::vector<UserRef> All() const;  // The result is sorted by name.

  // Applies the rules of ACL SETUSER atomically, and creates the user if necessary.
  Outcome Change(std::string_view name, std::span<const std::string_view> rules);
  // Returns false if there is no such user. `name` must not be that of the default user.
  bool Delete(std::string_view name);
  // Applies `requirepass`. An empty string means that no password is needed.
  void SetDefaultPassword(std::string_view password);
  // Returns that password as a rule, which is "nopass", or "#" and its hash. The setter changes no
  // user.
  std::string default_password_rule() const;
  void set_default_password_rule(std::string rule);
  // Loads all entries, or changes nothing if one of them is invalid.
  Outcome Load(std::span<const UserEntry> entries, LoadMode mode);

  // A node of a cluster calls this with the login rules of its own configuration, or with none.
  // They decide who may log in as the default user while that user would admit everybody. They are
  // no part of that user, so they are never listed, saved or shared.
  void SetOwnLogin(std::span<const std::string> rules);
  bool UsesOwnLogin() const;
  // Returns whether the password logs a client in as this user.
  bool Accepts(const User& user, std::string_view password) const;

  // Recomputes each user's permissions from its rules after commands were added or removed.
  void FollowCommands();

  // Returns a user with the initial permissions, without adding it.
  User NewUser(std::string_view name) const;
  // Applies `acl-pubsub-default`, which says whether new users may use all channels.
  void set_new_have_all_channels(bool all) {
    new_have_all_channels_.store(all, std::memory_order_relaxed);
  }

  StoredPasswords stored_passwords() const;
  void set_stored_passwords(StoredPasswords stored);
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
  // All threads read the members above, so the mutex that logins take is in another cache line.
  alignas(64) mutable std::mutex mutex_;
  Map users_;  // It is guarded by mutex_, as are the next three members.
  uint64_t next_id_ = 1;
  std::string default_password_rule_ = "nopass";  // It is derived from `requirepass`.
  StoredPasswords stored_passwords_;
  std::atomic<size_t> commands_at_start_{SIZE_MAX};
  DenialLog denials_;
  std::optional<User> own_login_;  // It is guarded by mutex_.
};

}  // namespace holdfast::acl
