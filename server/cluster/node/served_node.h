// A node together with the server that its clients use. When the node's store has to be replaced,
// a thread of this class stops the server, reopens the store and serves again.
//
// The server program and an embedded node each own one. Any thread may call the methods, except the
// threads on which the callbacks run.
#pragma once

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>

#include "engine/core/core.h"
#include "engine/persistence/directory/start_advice.h"
#include "engine/persistence/shutdown.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/node/node.h"
#include "server/net/server.h"

namespace holdfast::cluster {

// Runs a step of the start of a node, and turns an exception into the error of CouldNotStart.
template <typename Step>
Status WithoutExceptions(const Step& step) {
  try {
    return step();
  } catch (const std::exception& error) {
    return CouldNotStart(error);
  }
}

struct ServedNodeOptions {
  server::ServerOptions server;
  // It runs for each new store before that store serves, and may add commands.
  std::function<Status(Store&)> prepare = {};
  // The next three must not block. A store without `on_shutdown` refuses SHUTDOWN.
  std::function<void(Shutdown::Ending)> on_shutdown = {};
  std::function<void(uint64_t term)> on_leadership = {};  // See NodeCallbacks.
  std::function<void(const Error&)> on_failure = {};      // Only Stop is useful after this.
};

class ServedNode {
 public:
  // Returns when the first store serves. There may be no leader yet.
  static Result<std::unique_ptr<ServedNode>> Start(const StoreParts& parts, NodeIdentity identity,
                                                   ServedNodeOptions options);
  // It stops first, if that has not been done.
  virtual ~ServedNode() = default;

  // Hands the leadership over, sends the remaining replies, and closes the store and the node. It
  // returns the error that ended the node, if there was one. It may be repeated. If a script
  // cannot be ended, it fails with kBusy, and the destructor then waits for that script.
  virtual Status Stop() = 0;
  // The next three fail with kUnavailable after Stop, or if no store serves within `patience`.
  // Returns one end of a socket pair, as Server::Connect does.
  virtual Result<int> Connect(std::chrono::milliseconds patience, bool full_rights) = 0;
  // Runs `use` while the present store cannot be replaced.
  virtual Status WithStore(std::chrono::milliseconds patience,
                           const std::function<Status(Store&)>& use) = 0;
  virtual Result<commands::ClusterView> View() const = 0;
};

}  // namespace holdfast::cluster
