// A timer whose action never runs after it has been cancelled, set again or destroyed. A bare Asio
// timer still runs a handler that is already queued. The thread that runs the context uses it.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace holdfast::cluster {

class Alarm {
 public:
  explicit Alarm(asio::io_context& context) : timer_(context) {}

  // The action may destroy the alarm.
  void Set(std::chrono::milliseconds delay, std::function<void()> action) {
    action_ = std::make_shared<std::function<void()>>(std::move(action));
    timer_.expires_after(delay);
    timer_.async_wait([weak = std::weak_ptr(action_)](asio::error_code /*cancelled*/) {
      if (const auto due = weak.lock()) (*due)();
    });
  }

  void Cancel() {
    action_.reset();
    timer_.cancel();
  }

 private:
  asio::steady_timer timer_;
  std::shared_ptr<std::function<void()>> action_;
};

}  // namespace holdfast::cluster
