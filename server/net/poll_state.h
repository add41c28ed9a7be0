// The socket events that one connection is interested in. It tells the Poller when the registration
// with epoll has to change. The Connection owns it, and only its I/O thread uses it.
#pragma once

#include <utility>

namespace holdfast::server {

struct PollInterest {
  bool requests = true;     // The connection reads and runs requests.
  bool writable = false;    // Its socket is full.
  bool disconnect = false;  // It is parked, and must notice if its client disconnects.
  bool tls_close = false;   // It is parked, and reads only to notice the end of its TLS session.
  bool buffering = false;   // It is parked, and reads requests without running them.

  bool operator==(const PollInterest&) const = default;
};

class PollState {
 public:
  const PollInterest& interest() const { return interest_; }

  // Records the new interest. Returns true if the kernel must be told about it.
  //
  // A read of cold keys usually ends before the client sends anything else. The kernel is told
  // about such a wait only if the connection needs attention meanwhile, which saves two system
  // calls.
  [[nodiscard]] bool Update(const PollInterest& wanted, bool waits_for_cold_keys) {
    if (wanted == interest_ && !postponed_) [[likely]]
      return false;
    const bool was_postponed = std::exchange(postponed_, false);
    const bool only_input_armed = was_postponed || (interest_.requests && !interest_.writable);
    interest_ = wanted;
    if (!only_input_armed || wanted.writable) return true;
    postponed_ = !was_postponed && waits_for_cold_keys;
    return !wanted.requests && !postponed_;
  }

 private:
  PollInterest interest_;
  bool postponed_ = false;  // The connection is parked, but the kernel still watches for requests.
};

}  // namespace holdfast::server
