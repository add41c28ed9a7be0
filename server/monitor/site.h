// Answers the requests of the monitoring port: the health checks, the metrics and the status page.
// It also takes the periodic readings for the page's history.
//
// The Monitor owns it. It works on the thread that runs the context, which must have ended before
// the site is destroyed. It never blocks, and a failure is a response with an error status.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "server/monitor/collector.h"
#include "server/monitor/history.h"
#include "server/monitor/http_handler.h"
#include "server/monitor/store_slot.h"

namespace holdfast::monitor {

class Site {
 public:
  // It throws if no thread can be started.
  Site(asio::io_context& context, const StoreSlot& store);

  // Takes a reading for the history now, and then at each interval.
  void StartSampling();
  void Handle(const Request& request, const Peer& peer, Responder respond);

 private:
  using Render = std::function<Response(const Reading&)>;
  // A request that waits for a reading.
  struct Waiter {
    uint64_t reading_number;
    std::chrono::steady_clock::time_point deadline;
    Render render;
    Responder respond;
  };

  Response Readiness() const;
  void RespondWithReading(Render render, Responder respond);
  void OnReading(uint64_t number, const std::shared_ptr<const Reading>& reading);
  void ExpireWaiters();

  const StoreSlot& store_;
  History history_;
  bool sample_due_ = false;
  asio::steady_timer sample_timer_;
  std::deque<Waiter> waiters_;  // They are in the order of their arrival.
  asio::steady_timer expiry_timer_;
  Collector collector_;
};

}  // namespace holdfast::monitor
