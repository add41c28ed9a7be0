#include "server/monitor/site.h"

#include <asio/post.hpp>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/monitor/access.h"
#include "server/monitor/metrics_text.h"
#include "server/monitor/page_files.h"
#include "server/monitor/readiness.h"
#include "server/monitor/status_json.h"

namespace holdfast::monitor {
namespace {

// This is shorter than Prometheus's default timeout for a scrape.
constexpr std::chrono::seconds kReadingPatience{5};
// A waiter may outlive its connection, so the limit on connections does not bound the waiters.
constexpr size_t kMostWaiters = 128;

Response NoStore() { return {HttpStatus::kUnavailable, "The server is opening its store.\n"}; }

Response StoreBusy() {
  return {HttpStatus::kUnavailable, "A long command holds the store's locks.\n"};
}

std::string_view ContentTypeOf(std::string_view file_name) {
  if (file_name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (file_name.ends_with(".css")) return "text/css; charset=utf-8";
  if (file_name.ends_with(".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

}  // namespace

Site::Site(asio::io_context& context, const StoreSlot& store)
    : store_(store),
      sample_timer_(context),
      expiry_timer_(context),
      collector_(store, [this, &context](uint64_t number, std::shared_ptr<const Reading> reading) {
        asio::post(context,
                   [this, number, taken = std::move(reading)] { OnReading(number, taken); });
      }) {}

void Site::StartSampling() {
  sample_due_ = true;
  collector_.Request();
  sample_timer_.expires_after(History::kInterval);
  sample_timer_.async_wait([this](asio::error_code cancelled) {
    if (!cancelled) StartSampling();
  });
}

void Site::Handle(const Request& request, const Peer& peer, Responder respond) {
  const std::string_view path = request.path;
  if (path == kLivenessPath) return respond({HttpStatus::kOk, "ok\n"});
  if (path == kReadinessPath) return respond(Readiness());
  const std::string_view file_name = path == "/" ? "index.html" : path.substr(1);
  const std::string_view file = PageFile(file_name);
  if (file.empty() && path != "/metrics" && path != "/status.json") {
    return respond(
        {HttpStatus::kNotFound,
         "There is no such path. This port serves /, /metrics, /healthz and /readyz.\n"});
  }

  std::expected<Permissions, Response> access = std::unexpected(NoStore());
  store_.With([&](Store& store) { access = Authorize(store, request, peer); });
  if (!access) return respond(access.error());
  if (!file.empty()) return respond({HttpStatus::kOk, std::string(file), ContentTypeOf(file_name)});
  RespondWithReading(
      [this, permissions = *access, wants_metrics = path == "/metrics"](const Reading& reading) {
        if (wants_metrics)
          return Response{HttpStatus::kOk, MetricsText(reading), kMetricsContentType};
        return Response{HttpStatus::kOk, StatusJson(reading, history_, permissions),
                        "application/json"};
      },
      std::move(respond));
}

Response Site::Readiness() const {
  std::optional<std::string_view> reason;
  store_.With([&reason](Store& store) { reason = WhyNotReady(store); });
  if (!reason) return NoStore();
  if (reason->empty()) return {HttpStatus::kOk, "ok\n"};
  return {HttpStatus::kUnavailable, std::string(*reason) + '\n'};
}

void Site::RespondWithReading(Render render, Responder respond) {
  if (waiters_.size() >= kMostWaiters)
    return respond({HttpStatus::kUnavailable, "Too many requests are waiting for the store.\n"});
  waiters_.push_back({collector_.Request(), std::chrono::steady_clock::now() + kReadingPatience,
                      std::move(render), std::move(respond)});
  if (waiters_.size() == 1) ExpireWaiters();
}

void Site::OnReading(uint64_t number, const std::shared_ptr<const Reading>& reading) {
  if (reading != nullptr && std::exchange(sample_due_, false)) history_.Add(reading);
  while (!waiters_.empty() && waiters_.front().reading_number <= number) {
    const Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    waiter.respond(reading != nullptr ? waiter.render(*reading) : NoStore());
  }
}

// Answers the waiters whose deadlines have passed, and sets the timer for the next one.
void Site::ExpireWaiters() {
  while (!waiters_.empty() && waiters_.front().deadline <= std::chrono::steady_clock::now()) {
    const Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    waiter.respond(StoreBusy());
  }
  if (waiters_.empty()) return;
  expiry_timer_.expires_at(waiters_.front().deadline);
  expiry_timer_.async_wait([this](asio::error_code cancelled) {
    if (!cancelled) ExpireWaiters();
  });
}

}  // namespace holdfast::monitor
