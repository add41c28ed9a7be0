// Resolves a host name without blocking the caller. Every part of Holdfast resolves names here.
//
// getaddrinfo cannot be interrupted, so each name is resolved on a detached thread of its own. One
// name therefore never delays another, and nothing waits for a look-up when it stops. Callers that
// ask for the same name at the same time share one thread. The process remembers the addresses that
// each name had last, and returns them while a look-up fails or is slow.
//
// One thread at a time uses a HostLookup. Destroying it abandons the look-up. An error has the code
// kUnavailable and the system's message.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"

namespace holdfast {

struct HostQuery;

class HostLookup {
 public:
  using Addresses = std::vector<std::string>;  // They are numeric, and there is at least one.

  struct Options {
    // The remembered addresses are returned once the look-up has been running for this long.
    std::chrono::milliseconds fallback_after{1000};
    // Whether they are also returned if the name server says that the name does not exist. Another
    // machine may have them by now, so this is safe only if the caller verifies whom it reaches.
    bool accepts_deleted_name = false;
    // The resolving thread calls it when the look-up ends, but never after the destructor has
    // returned. It must not block or use a HostLookup.
    std::function<void()> on_finished = nullptr;
  };

  HostLookup(const std::string& host, Options options);
  ~HostLookup();
  HostLookup(const HostLookup&) = delete;
  HostLookup& operator=(const HostLookup&) = delete;

  // Waits for at most `longest`, which may be zero. Returns nothing if there is no result yet.
  std::optional<Result<Addresses>> Await(std::chrono::milliseconds longest) const;
  // From this time on, Await returns the remembered addresses if there are any.
  std::chrono::steady_clock::time_point fallback_time() const;

 private:
  const Options options_;
  const std::shared_ptr<HostQuery> query_;
};

}  // namespace holdfast
