#include "server/cluster/embed/node_access.h"

#include <string>
#include <utility>

#include "engine/embed/session_door.h"
#include "holdfast/check.h"
#include "server/cluster/embed/node_socket.h"
#include "server/cluster/node/served_node.h"

namespace holdfast::cluster {

NodeAccess::NodeAccess(std::chrono::milliseconds store_timeout) : store_timeout_(store_timeout) {}

NodeAccess::~NodeAccess() = default;

void NodeAccess::Attach(std::unique_ptr<ServedNode> node) {
  const MutexLock lock(mutex_);
  HF_CHECK(node_ == nullptr && !closed());
  node_ = std::move(node);
}

void NodeAccess::Fail(const Error& error) {
  const MutexLock lock(mutex_);
  failure_ = error.message;
}

Status NodeAccess::Close() {
  const MutexLock closing(closing_mutex_);
  ServedNode* node = nullptr;
  {
    const MutexLock lock(mutex_);
    closed_ = true;
    node = node_.get();
  }
  if (node == nullptr) return {};
  const Status stopped = node->Stop();  // This also ends the calls that wait for a store.
  std::unique_ptr<ServedNode> unused;
  const MutexLock lock(mutex_);
  while (users_ > 0) unused_.Wait(mutex_);
  unused = std::move(node_);
  return stopped;
}

Status NodeAccess::Use(const std::function<Status(ServedNode&)>& use) {
  if (InForkedChild()) return MakeError(ErrorCode::kUnavailable, std::string(kForkedError));
  ServedNode* node = nullptr;
  {
    const MutexLock lock(mutex_);
    if (closed()) return MakeError(ErrorCode::kUnavailable, std::string(kClosedError));
    node = node_.get();
    ++users_;
  }
  const auto leave = [](NodeAccess* access) {
    const MutexLock lock(access->mutex_);
    if (--access->users_ == 0) access->unused_.NotifyAll();
  };
  const std::unique_ptr<NodeAccess, decltype(leave)> user(this, leave);
  HF_CHECK(node != nullptr);
  return use(*node);
}

Error NodeAccess::Explain(const Error& cause) {
  if (closed()) return {ErrorCode::kUnavailable, std::string(kClosedError)};
  const MutexLock lock(mutex_);
  if (!failure_.empty())
    return {ErrorCode::kUnavailable, "CLUSTERDOWN This node has failed: " + failure_};
  if (cause.code != ErrorCode::kUnavailable) return {cause.code, "ERR " + cause.message};
  return {cause.code, "LOADING The node cannot serve now: " + cause.message};
}

Result<int> NodeAccess::Connect(std::chrono::milliseconds patience, bool full_rights) {
  int fd = -1;
  HF_TRY_STATUS(Use([&](ServedNode& node) -> Status {
    const Result<int> connected = node.Connect(patience, full_rights);
    if (!connected) return std::unexpected(Explain(connected.error()));
    fd = *connected;
    return {};
  }));
  return fd;
}

Status NodeAccess::WithStore(std::chrono::milliseconds patience,
                             const std::function<Status(Store&)>& use) {
  return Use([&](ServedNode& node) -> Status {
    Status result;
    const Status reached = node.WithStore(patience, [&](Store& store) {
      result = use(store);
      return Status();
    });
    return reached ? result : std::unexpected(Explain(reached.error()));
  });
}

void NodeAccess::Unblock(uint64_t client_id) {
  constexpr int64_t kReplyTimeoutMs = 1000;
  const Result<int> fd = Connect({}, true);
  if (!fd) return;
  NodeSocket socket(*fd);
  socket.Call({"CLIENT", "UNBLOCK", std::to_string(client_id)}, DeadlineAfter(kReplyTimeoutMs));
  socket.Shutdown();
}

}  // namespace holdfast::cluster
