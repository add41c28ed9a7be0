// The running node as its Db and its sessions share it. Sessions may outlive the Db, and then find
// the node closed. Any thread may call the methods, except the node's own threads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "engine/embed/process_mark.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {
class Store;
}

namespace holdfast::cluster {

class ServedNode;

class NodeAccess {
 public:
  explicit NodeAccess(std::chrono::milliseconds store_timeout);
  ~NodeAccess();
  NodeAccess(const NodeAccess&) = delete;
  NodeAccess& operator=(const NodeAccess&) = delete;

  // It is called once, before the methods that use the node.
  void Attach(std::unique_ptr<ServedNode> node) HF_EXCLUDES(mutex_);
  // Records why the node cannot go on. The node's threads may call this.
  void Fail(const Error& error) HF_EXCLUDES(mutex_);
  // Stops and destroys the node. It may be repeated.
  Status Close() HF_EXCLUDES(mutex_, closing_mutex_);

  // In a forked child, the other methods only fail.
  bool InForkedChild() const { return process_.InForkedChild(); }
  bool closed() const { return closed_.load(); }
  std::chrono::milliseconds store_timeout() const { return store_timeout_; }

  // These two wait for a store for at most `patience`. If the node is not available, the message
  // begins with an error code such as LOADING, so it can serve as a reply.
  Result<int> Connect(std::chrono::milliseconds patience, bool full_rights) HF_EXCLUDES(mutex_);
  Status WithStore(std::chrono::milliseconds patience, const std::function<Status(Store&)>& use)
      HF_EXCLUDES(mutex_);
  // Ends the blocking command of a connection as its timeout would, on whichever node it waits. It
  // has no effect if the command has not begun to wait, or if the node is not available.
  void Unblock(uint64_t client_id);

 private:
  Status Use(const std::function<Status(ServedNode&)>& use) HF_EXCLUDES(mutex_);
  Error Explain(const Error& cause) HF_EXCLUDES(mutex_);

  const ProcessMark process_;
  const std::chrono::milliseconds store_timeout_;
  std::atomic<bool> closed_{false};
  Mutex closing_mutex_;  // It is taken before mutex_.
  Mutex mutex_;
  CondVar unused_;
  std::unique_ptr<ServedNode> node_ HF_GUARDED_BY(mutex_);
  int users_ HF_GUARDED_BY(mutex_) = 0;
  std::string failure_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
