// Runs the host program's on_shutdown function on a thread of its own. No I/O thread waits for that
// function, so it may block, use the store, and destroy the listener that owns this object.
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "holdfast/result.h"
#include "server/net/host_program.h"

namespace holdfast::server {

class ShutdownCallback final : public HostProgram {
 public:
  ShutdownCallback() = default;
  // Waits for a running call, unless that call is destroying this object. A request whose call has
  // not begun is dropped.
  ~ShutdownCallback() override;
  ShutdownCallback(const ShutdownCallback&) = delete;
  ShutdownCallback& operator=(const ShutdownCallback&) = delete;

  // This may be called once, before any client is served. Without it, SHUTDOWN is refused.
  Status Start(std::function<void()> function);
  // Requests that arrive before the next call begins are merged into that call.
  bool RequestShutdown() override;

 private:
  class Requests;

  std::shared_ptr<Requests> requests_;  // The thread shares it, because it may outlive this object.
  std::thread thread_;
};

}  // namespace holdfast::server
