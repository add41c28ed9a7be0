#include "server/cluster/node/served_node.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "holdfast/logger.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::cluster {
namespace {

constexpr std::chrono::milliseconds kHandOverTimeout{2000};
// A stopping node keeps serving for this long, so that the followers learn of the new leader
// before their connections to this node end.
constexpr std::chrono::milliseconds kLingerAfterHandOver{200};
constexpr std::chrono::milliseconds kDrainAtStop{2000};
constexpr std::chrono::milliseconds kDrainAtReopen{100};
// This is longer than the time that Store::EndScripts gives to a script that has written.
constexpr std::chrono::milliseconds kScriptPatience{15000};
constexpr std::chrono::milliseconds kFirstReopenPause{50};
constexpr std::chrono::milliseconds kLongestReopenPause{5000};

std::chrono::steady_clock::time_point DeadlineIn(std::chrono::milliseconds time) {
  // A longer time could overflow the clock's nanoseconds.
  return std::chrono::steady_clock::now() +
         std::min<std::chrono::milliseconds>(time, std::chrono::years(1));
}

class OptionalLogger final : public Logger {
 public:
  explicit OptionalLogger(Logger* logger) : logger_(logger) {}
  void Write(LogLevel level, std::string_view line) override {
    if (logger_ != nullptr) logger_->Write(level, line);
  }

 private:
  Logger* logger_;
};

struct Serving {
  Store* store = nullptr;
  server::Server* server = nullptr;
};

// Lends the present store and its server to other threads. No lock is held while they use them.
class ServingSlot {
 public:
  void Publish(Serving serving) {
    const MutexLock lock(mutex_);
    HF_CHECK(serving_.store == nullptr && users_ == 0 && !closed_);
    serving_ = serving;
    changed_.NotifyAll();
  }

  // New users wait for the next store from now on.
  void Withdraw() {
    const MutexLock lock(mutex_);
    serving_ = {};
  }

  void AwaitUsers() {
    const MutexLock lock(mutex_);
    HF_CHECK(serving_.store == nullptr);
    while (users_ > 0) changed_.Wait(mutex_);
  }

  // No further store will come.
  void Close() {
    const MutexLock lock(mutex_);
    closed_ = true;
    changed_.NotifyAll();
  }

  template <typename Use>
  auto With(std::chrono::milliseconds patience, const Use& use) -> decltype(use(Serving{})) {
    const Serving serving = HF_TRY(Borrow(patience));
    // `use` may run the host program's code, which may throw.
    const std::unique_ptr<ServingSlot, GiveBack> loan(this);
    return use(serving);
  }

 private:
  struct GiveBack {
    void operator()(ServingSlot* slot) const {
      const MutexLock lock(slot->mutex_);
      HF_CHECK(slot->users_ > 0);
      if (--slot->users_ == 0) slot->changed_.NotifyAll();
    }
  };

  Result<Serving> Borrow(std::chrono::milliseconds patience) {
    const auto deadline = DeadlineIn(patience);
    const MutexLock lock(mutex_);
    while (serving_.store == nullptr && !closed_ && changed_.WaitUntil(mutex_, deadline)) {
    }
    if (serving_.store == nullptr) {
      return MakeError(ErrorCode::kUnavailable,
                       closed_ ? "the node has stopped" : "the node is reopening its store");
    }
    ++users_;
    return serving_;
  }

  Mutex mutex_;
  CondVar changed_;
  Serving serving_ HF_GUARDED_BY(mutex_);
  size_t users_ HF_GUARDED_BY(mutex_) = 0;
  bool closed_ HF_GUARDED_BY(mutex_) = false;
};

// What other threads ask of the owner thread, and what it tells them. No method blocks for long,
// except those that are named Await.
class OwnerSignals {
 public:
  void MarkObsolete(bool obsolete) {
    const MutexLock lock(mutex_);
    obsolete_ = obsolete;
    changed_.NotifyAll();
  }

  void RequestStop() {
    const MutexLock lock(mutex_);
    stop_ = true;
    changed_.NotifyAll();
  }

  // The first error is kept, and the result tells whether this was it. It also requests a stop.
  bool Fail(const Error& error) {
    const MutexLock lock(mutex_);
    if (failure_) return false;
    failure_ = error;
    stop_ = true;
    changed_.NotifyAll();
    return true;
  }

  void MarkStarted() {
    const MutexLock lock(mutex_);
    started_ = true;
    changed_.NotifyAll();
  }

  void MarkEnded() {
    const MutexLock lock(mutex_);
    ended_ = true;
    changed_.NotifyAll();
  }

  bool StopsAsPlanned() {
    const MutexLock lock(mutex_);
    return stop_ && !failure_ && !obsolete_;
  }

  void AwaitStopOrObsolete() {
    const MutexLock lock(mutex_);
    while (!stop_ && !obsolete_) changed_.Wait(mutex_);
  }

  void AwaitObsolete(std::chrono::milliseconds longest) {
    const auto deadline = DeadlineIn(longest);
    const MutexLock lock(mutex_);
    while (!obsolete_ && !failure_ && changed_.WaitUntil(mutex_, deadline)) {
    }
  }

  // Returns true if a stop has been requested.
  bool AwaitStop(std::chrono::milliseconds longest) {
    const auto deadline = DeadlineIn(longest);
    const MutexLock lock(mutex_);
    while (!stop_ && changed_.WaitUntil(mutex_, deadline)) {
    }
    return stop_;
  }

  // Returns false if the first store could not be served.
  bool AwaitStart() {
    const MutexLock lock(mutex_);
    while (!started_ && !ended_) changed_.Wait(mutex_);
    return started_;
  }

  Status AwaitEnd() {
    const MutexLock lock(mutex_);
    while (!ended_) changed_.Wait(mutex_);
    if (failure_) return std::unexpected(*failure_);
    return {};
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  bool obsolete_ HF_GUARDED_BY(mutex_) = false;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  bool started_ HF_GUARDED_BY(mutex_) = false;
  bool ended_ HF_GUARDED_BY(mutex_) = false;
  std::optional<Error> failure_ HF_GUARDED_BY(mutex_);
};

class ReopeningNode final : public ServedNode {
 public:
  ReopeningNode(const StoreParts& parts, ServedNodeOptions options)
      : parts_(parts), options_(std::move(options)), logger_(parts.logger) {}
  ReopeningNode(const ReopeningNode&) = delete;
  ReopeningNode& operator=(const ReopeningNode&) = delete;
  ~ReopeningNode() override {
    signals_.RequestStop();
    if (owner_.joinable()) owner_.join();
    CloseShutdownSockets();
  }

  Status Begin(NodeIdentity identity) {
    HF_TRY_STATUS(
        StartThread(owner_, [this, own = std::move(identity)]() mutable { Own(std::move(own)); }));
    return signals_.AwaitStart() ? Status{} : signals_.AwaitEnd();
  }

  Status Stop() override {
    signals_.RequestStop();
    return signals_.AwaitEnd();
  }

  Result<int> Connect(std::chrono::milliseconds patience, bool full_rights) override {
    return slot_.With(
        patience, [full_rights](Serving serving) { return serving.server->Connect(full_rights); });
  }

  Status WithStore(std::chrono::milliseconds patience,
                   const std::function<Status(Store&)>& use) override {
    return slot_.With(patience, [&use](Serving serving) { return use(*serving.store); });
  }

  Result<commands::ClusterView> View() const override {
    const MutexLock lock(view_mutex_);
    if (viewed_ == nullptr) return MakeError(ErrorCode::kUnavailable, "the node has stopped");
    return viewed_->View();
  }

 private:
  // The owner thread runs this and all methods down to the callbacks.
  void Own(NodeIdentity identity) {
    NameThisThread("node");
    Status started = WithoutExceptions([&] { return OpenNode(std::move(identity)); });
    if (started) started = OpenAndServe();
    if (started) {
      signals_.MarkStarted();
      ServeUntilStop();
    } else {
      signals_.Fail(started.error());
    }
    slot_.Close();
    if (const Status closed = CloseStore(); !closed) signals_.Fail(closed.error());
    ShowToViewers(nullptr);
    node_.reset();
    signals_.MarkEnded();
  }

  Status OpenNode(NodeIdentity identity) {
    NodeCallbacks callbacks{
        .on_store_obsolete = [this] { signals_.MarkObsolete(true); },
        .on_leadership =
            [this](uint64_t term) {
              if (options_.on_leadership) options_.on_leadership(term);
            },
        .on_twin = [this](char mark, int fd,
                          std::string address) { AdoptTwin(mark, fd, std::move(address)); },
        .on_failure = [this](const Error& error) { Fail(error); }};
    node_ = HF_TRY(Node::Open(parts_, std::move(identity), std::move(callbacks)));
    ShowToViewers(node_.get());
    server_options_ = options_.server;
    server_options_.peer_tls = [node = node_.get()] { return node->PeerTls(); };
    server_options_.on_forwarding_problem = [node = node_.get()](const std::string& problem) {
      node->SetForwardingProblem(problem);
    };
    return {};
  }

  void ShowToViewers(const Node* node) {
    const MutexLock lock(view_mutex_);
    viewed_ = node;
  }

  void ServeUntilStop() {
    do {
      signals_.AwaitStopOrObsolete();
      const bool planned = signals_.StopsAsPlanned();
      if (planned) HandOver();
      StopServing(planned ? kDrainAtStop : kDrainAtReopen);
    } while (Reopen());
  }

  void HandOver() {
    node_->HandOver(kHandOverTimeout);
    if (node_->View().members.size() > 1) signals_.AwaitObsolete(kLingerAfterHandOver);
  }

  // Returns false if the node has to stop instead.
  bool Reopen() {
    std::chrono::milliseconds pause{0};
    while (!signals_.AwaitStop(pause)) {
      CloseShutdownSockets();
      Status reopened = CloseStore();
      if (reopened) reopened = OpenAndServe();
      if (reopened) return true;
      if (reopened.error().code == ErrorCode::kCorruption) {
        Fail(reopened.error());
        break;
      }
      pause = std::clamp(2 * pause, kFirstReopenPause, kLongestReopenPause);
      logger_.Write(LogLevel::kWarning,
                    fmt::format("The store could not be reopened, and the next attempt is in {} "
                                "ms: {}",
                                pause.count(), reopened.error().message));
    }
    return false;
  }

  Status OpenAndServe() {
    HF_CHECK(store_ == nullptr && server_ == nullptr && !must_close_);
    return WithoutExceptions([this]() -> Status {
      store_ = HF_TRY(node_->OpenStore([this](Store& store) { return Prepare(store); }));
      must_close_ = true;
      auto server =
          std::make_unique<server::Server>(*store_, *parts_.config, logger_, server_options_);
      HF_TRY_STATUS(server->Listen());
      server_options_.any_port = false;  // Later servers listen on the port that was chosen.
      server->StartInBackground();
      server_ = std::move(server);
      slot_.Publish({.store = store_, .server = server_.get()});
      return {};
    });
  }

  Status Prepare(Store& store) const {
    if (options_.on_shutdown) store.log().set_shutdown_handler(options_.on_shutdown);
    return options_.prepare ? options_.prepare(store) : Status{};
  }

  void StopServing(std::chrono::milliseconds drain_timeout) {
    HF_CHECK(store_ != nullptr && server_ != nullptr);
    slot_.Withdraw();
    server_->StopListening();
    EndScripts();
    store_->log().LetWaitersGo();
    slot_.AwaitUsers();
    server_->Drain(drain_timeout);
    shutdown_sockets_ = server_->TakeShutdownSockets();
    server_.reset();
    EndScripts();  // A client may have begun one just before it was disconnected.
  }

  // A script cannot be interrupted inside a function that is written in C, and its store cannot be
  // closed meanwhile. In that case Stop returns an error, while this thread goes on waiting.
  void EndScripts() {
    store_->EndScripts();
    const auto deadline = DeadlineIn(kScriptPatience);
    while (!store_->execution().script_scheduler().EndForStop()) {
      if (std::chrono::steady_clock::now() < deadline) continue;
      Fail({.code = ErrorCode::kBusy,
            .message = "the store cannot be closed, because a script does not end; restart the "
                       "node, which discards the script's writes"});
      slot_.Close();
      signals_.MarkEnded();
      return;
    }
  }

  void CloseShutdownSockets() {
    for (const int fd : std::exchange(shutdown_sockets_, {})) ::close(fd);
  }

  // It can be repeated after a failure.
  Status CloseStore() {
    HF_CHECK(server_ == nullptr);
    if (!must_close_) return {};
    store_ = nullptr;
    signals_.MarkObsolete(false);
    HF_TRY_STATUS(node_->CloseStore());
    must_close_ = false;
    return {};
  }

  // The node's threads call these two.
  void AdoptTwin(char mark, int fd, std::string address) {
    const Status adopted = slot_.With({}, [&](Serving serving) -> Status {
      serving.server->AdoptTwin(mark, fd, std::move(address));
      return {};
    });
    if (!adopted) ::close(fd);
  }

  void Fail(const Error& error) {
    if (signals_.Fail(error) && options_.on_failure) options_.on_failure(error);
  }

  const StoreParts parts_;
  const ServedNodeOptions options_;
  OptionalLogger logger_;
  OwnerSignals signals_;
  ServingSlot slot_;
  mutable Mutex view_mutex_;
  const Node* viewed_ HF_GUARDED_BY(view_mutex_) = nullptr;

  // Only the owner thread uses these.
  std::unique_ptr<Node> node_;
  server::ServerOptions server_options_;
  Store* store_ = nullptr;
  bool must_close_ = false;  // OpenStore has succeeded, and CloseStore has not yet.
  std::unique_ptr<server::Server> server_;
  // Clients that sent SHUTDOWN learn from the end of their connections that everything is closed.
  std::vector<int> shutdown_sockets_;

  std::thread owner_;
};

}  // namespace

Result<std::unique_ptr<ServedNode>> ServedNode::Start(const StoreParts& parts,
                                                      NodeIdentity identity,
                                                      ServedNodeOptions options) {
  auto node = std::make_unique<ReopeningNode>(parts, std::move(options));
  HF_TRY_STATUS(node->Begin(std::move(identity)));
  return node;
}

}  // namespace holdfast::cluster
