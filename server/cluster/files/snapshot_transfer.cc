#include "server/cluster/files/snapshot_transfer.h"

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <thread>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "server/cluster/files/snapshot_receiver.h"
#include "server/cluster/files/snapshot_sender.h"

namespace holdfast::cluster {
namespace {

// Runs a sender and a receiver on one thread, and passes the calls to them in order.
class TransferThread final : public SnapshotTransfer {
 public:
  TransferThread(const StoreParts& parts, Callbacks callbacks)
      : send_(callbacks.send),
        sender_(parts),
        receiver_(parts, std::move(callbacks), [this] { return IsStopping(); }) {}

  ~TransferThread() override {
    {
      const MutexLock lock(mutex_);
      is_stopping_ = true;
      changed_.NotifyOne();
    }
    if (thread_.joinable()) thread_.join();
  }

  Status Launch() {
    return StartThread(thread_, [this] { Run(); });
  }

  void OnOffer(NodeId from, const LogPoint& snapshot) override {
    Post([this, from, snapshot] { receiver_.OnOffer(from, snapshot); }, kMostQueuedMessages);
  }

  void OnRequest(NodeId from, ChunkRequest request) override {
    Post([this, from, asked = std::move(request)] { Answer(from, asked); }, kMostQueuedMessages);
  }

  void OnChunk(NodeId from, Chunk chunk) override {
    Post([this, from, sent = std::move(chunk)] { receiver_.OnChunk(from, sent); },
         kMostQueuedMessages);
  }

  void Resume() override {
    Post([this] { receiver_.Resume(); }, SIZE_MAX);
  }

  TransferProgress Progress() const override {
    const MutexLock lock(mutex_);
    return progress_;
  }

  std::optional<uint64_t> OldestSentIndex() const override {
    const MutexLock lock(mutex_);
    return oldest_sent_index_;
  }

  std::optional<CheckpointGeneration> RequestedGeneration(NodeId peer) const override {
    const MutexLock lock(mutex_);
    const auto found = requested_generations_.find(peer);
    if (found == requested_generations_.end()) return std::nullopt;
    return found->second;
  }

 private:
  using Task = std::function<void()>;

  // Further messages are dropped while the disk is slow. Their senders repeat them.
  static constexpr size_t kMostQueuedMessages = Members::kMostMembers * SnapshotReceiver::kWindow;
  static constexpr auto kTickInterval = std::chrono::milliseconds(200);

  void Post(Task task, size_t most_queued) {
    const MutexLock lock(mutex_);
    if (tasks_.size() >= most_queued) return;
    tasks_.push_back(std::move(task));
    changed_.NotifyOne();
  }

  bool IsStopping() const {
    const MutexLock lock(mutex_);
    return is_stopping_;
  }

  // Returns an empty task if none arrives before the next tick.
  Task WaitForTask() {
    const auto deadline = std::chrono::steady_clock::now() + kTickInterval;
    const MutexLock lock(mutex_);
    while (tasks_.empty()) {
      if (is_stopping_ || !changed_.WaitUntil(mutex_, deadline)) return {};
    }
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    return task;
  }

  void Run() {
    NameThisThread("transfer");
    while (!IsStopping()) {
      if (const Task task = WaitForTask()) task();
      sender_.CloseIdle();
      Publish();
      receiver_.Tick();
    }
  }

  void Answer(NodeId peer, const ChunkRequest& request) {
    Chunk chunk = sender_.Answer(peer, request);
    Publish();  // The log is kept for the peer before the peer relies on it.
    send_(peer, std::move(chunk));
  }

  void Publish() {
    const MutexLock lock(mutex_);
    progress_ = receiver_.Progress();
    oldest_sent_index_ = sender_.OldestIndex();
    requested_generations_ = sender_.RequestedGenerations();
  }

  // Only the thread uses these three.
  const std::function<void(NodeId to, Message message)> send_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;

  mutable Mutex mutex_;
  CondVar changed_;
  std::deque<Task> tasks_ HF_GUARDED_BY(mutex_);
  bool is_stopping_ HF_GUARDED_BY(mutex_) = false;
  TransferProgress progress_ HF_GUARDED_BY(mutex_);
  std::optional<uint64_t> oldest_sent_index_ HF_GUARDED_BY(mutex_);
  std::map<NodeId, CheckpointGeneration> requested_generations_ HF_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<SnapshotTransfer>> SnapshotTransfer::Start(const StoreParts& parts,
                                                                  Callbacks callbacks) {
  auto transfer = std::make_unique<TransferThread>(parts, std::move(callbacks));
  HF_TRY_STATUS(transfer->Launch());
  return transfer;
}

}  // namespace holdfast::cluster
