// Decides whether an I/O thread that has run out of work polls its sockets for a moment before it
// sleeps. Without pipelining the next request often follows within microseconds. Sleeping and being
// woken then cost about as much as the poll, and the sender pays for the wake-up.
//
// A thread whose polls mostly find nothing stops polling, except for an occasional trial. It is a
// plain value without a clock, which the EventLoop owns.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

namespace holdfast::server {

class BusyPoll {
 public:
  static constexpr std::chrono::microseconds kDuration{15};
  static constexpr int kMostCredit = 16;
  static constexpr int kSleepsPerTrial = 64;

  // A turn has run `requests` commands and answered `answered` connections at once. If the numbers
  // differ, clients use pipelines, or commands wait for other threads, which need the processor.
  void NoteTurn(size_t requests, size_t answered) { armed_ = requests > 0 && requests == answered; }
  // Returns true if the thread should poll for kDuration now, and then call NoteResult.
  bool Begin() {
    if (!std::exchange(armed_, false)) return false;
    if (credit_ == 0 && ++sleeps_ < kSleepsPerTrial) return false;
    sleeps_ = 0;
    return true;
  }
  // Polling goes on as long as two of three polls find work.
  void NoteResult(bool found) { credit_ = std::clamp(credit_ + (found ? 1 : -2), 0, kMostCredit); }

 private:
  bool armed_ = false;
  int credit_ = 0;
  int sleeps_ = 0;
};

}  // namespace holdfast::server
