// One node of a cluster: its log, its links, its raft thread, and the store that follows the log.
//
// The node outlives its stores. A store is replaced when it holds writes that were not committed,
// when it is damaged, and when a snapshot arrives. One thread, the owner, calls OpenStore and
// CloseStore alternately. Any thread may call the other methods.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "engine/commands/cluster_node.h"
#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_directory.h"
#include "server/tls/context.h"

namespace holdfast {
class Store;
}

namespace holdfast::cluster {

// These run on the node's threads, and must not block or call the node.
struct NodeCallbacks {
  // The owner has to stop serving and call CloseStore. Replies that waited have become errors.
  std::function<void()> on_store_obsolete;
  // The store has begun to accept writes in this term, or with 0 it has stopped doing so. In a
  // sharded cluster, only the nodes of the root report this.
  std::function<void(uint64_t term)> on_leadership;
  // It takes ownership of the socket of a twin or a tunnel, whose TLS handshake has not begun.
  std::function<void(char mark, int fd, std::string peer_address)> on_twin;
  // The node cannot go on, because it cannot apply its log or has damage that it cannot repair.
  std::function<void(const Error& error)> on_failure;
};

class Node : public commands::ClusterNode {
 public:
  // Locks the directory, forces the settings that a node needs, listens for peers and begins to
  // take part in elections. `parts.role` is ignored.
  static Result<std::unique_ptr<Node>> Open(const StoreParts& parts, NodeIdentity identity,
                                            NodeCallbacks callbacks);

  // Installs a snapshot that has arrived, and opens a store at the newest checkpoint, with the
  // users and modules of the previous store. `prepare` runs before the log is applied to it, and
  // may add commands. The node owns the store. It is empty while a damaged checkpoint is replaced.
  virtual Result<Store*> OpenStore(const std::function<Status(Store&)>& prepare) = 0;
  // No executor or session of the store is left.
  virtual Status CloseStore() = 0;
  // Prepares a planned stop: a leader passes the leadership on, and this node never leads again.
  // It returns once another node leads, or at the timeout, or at once if there is no other voter.
  virtual void HandOver(std::chrono::milliseconds timeout) = 0;

  // Returns the TLS context for new connections between nodes.
  virtual std::shared_ptr<const server::tls::Context> PeerTls() const = 0;
  // View shows this problem of the node's server unless the node has another. It may be empty.
  virtual void SetForwardingProblem(const std::string& problem) = 0;
};

}  // namespace holdfast::cluster
