// Lets a command find out when its store has every write that the cluster had acknowledged before
// the command began. The command takes a ticket, and the node's consensus grants it. The store's
// ClusterRole owns this object. Any thread may call it, and no call blocks.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast {

class CatchUpTickets {
 public:
  // Tickets are numbered from 1, and are granted in order. Without a majority none is granted.
  uint64_t Take() { return ++newest_; }
  bool IsGranted(uint64_t ticket) const { return granted_ >= ticket; }
  // The time of the monotonic clock at which the store last applied entries that a ticket needed.
  int64_t progress_ms() const { return progress_ms_; }

  // ---- for the consensus
  uint64_t newest() const { return newest_; }
  void Grant(uint64_t ticket) { granted_ = ticket; }
  void NoteProgress(int64_t now_ms) { progress_ms_ = now_ms; }

 private:
  std::atomic<uint64_t> newest_{0};
  std::atomic<uint64_t> granted_{0};
  std::atomic<int64_t> progress_ms_{INT64_MIN};
};

}  // namespace holdfast
