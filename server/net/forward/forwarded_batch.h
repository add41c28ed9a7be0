// Collects the requests of a client that go to the leader together, and remembers what is needed to
// go on after any number of them. The connection's I/O thread uses these classes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/cluster_node.h"
#include "engine/execution/prepared_command.h"
#include "engine/store.h"

namespace holdfast::server {

class Connection;

// The two ids of a client that another one has named in CLIENT TRACKING ... REDIRECT.
struct RedirectIds {
  uint64_t local = 0;
  uint64_t on_leader = 0;
};

struct ForwardedBatch {
  std::string requests;  // They are encoded, and are moved away when the batch is sent.
  uint64_t count = 0;    // A transaction counts MULTI, each queued command and EXEC.
  // For each of the client's requests, the offset in its input at which the next one begins. Of a
  // transaction, only EXEC is still in the input.
  std::vector<size_t> ends;
  uint64_t unrepeatable = 0;  // The requests after the first so many are safe to send again.
  std::optional<uint64_t> first_watch;  // The index of the first WATCH.
  std::optional<RedirectIds> redirect;
  std::vector<std::string> script_names;
  bool transaction = false;
  bool may_block = false;
  bool listens = false;         // It may change subscriptions or tracking.
  bool shows_redirect = false;  // Its reply contains the id of the redirect's target.
};

// Returns the id of the twin of the client that CLIENT UNBLOCK or CLIENT TRACKING names, or 0.
uint64_t NamedTwin(Store& store, const PreparedCommand& command);

class BatchBuilder {
 public:
  BatchBuilder(Store& store, Connection& connection, const commands::LeaderView& leader)
      : store_(store), connection_(connection), leader_(leader) {}

  // `first` begins at `offset` of the connection's input. This moves the position of the parser,
  // which the caller must put back. It returns nothing if the command redirects invalidations to a
  // client that has no twin yet. That client is then asked to open one.
  std::optional<ForwardedBatch> Build(const PreparedCommand& first, size_t offset);

 private:
  void AddTransaction(const PreparedCommand& exec);
  void AddFollowers(const commands::CommandEntry& first);
  bool MayFollow(const commands::CommandEntry& first, const PreparedCommand& command) const;
  void Add(const commands::CommandEntry& entry, std::span<const std::string_view> args);
  uint64_t TranslateId(const commands::CommandEntry& entry, uint64_t id);

  Store& store_;
  Connection& connection_;
  const commands::LeaderView& leader_;
  ForwardedBatch batch_;
  bool lacks_twin_ = false;
};

}  // namespace holdfast::server
