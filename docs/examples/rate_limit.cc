// A rate limit of 100 requests per client and hour, which is exact however many threads check it.
// A client's hour begins with its first request. As with any fixed window, a client can use the
// allowances of two windows in quick succession.
//
// Output:
//   200 requests of ada: 100 allowed
//   ada is told to wait: true
//   grace is allowed: true

#include <array>
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <string>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::Result, holdfast::Status;
using namespace std::chrono_literals;

constexpr int64_t kLimit = 100;
constexpr std::chrono::hours kWindow(1);

struct Decision {
  bool allowed;
  std::chrono::milliseconds retry_after;
};

// Counts a request. Without the transaction, the counter could be left without a TTL, and the
// client would then be refused forever.
Result<Decision> Admit(DbSession& session, const std::string& client) {
  const std::string key = "rate:" + client;
  const auto results = HF_TRY(session.Atomically(
      cmd::Incr(key), cmd::Expire(key, kWindow, cmd::ExpireWhen::kAbsent), cmd::PTtl(key)));
  // The results are missing only if a watched key has changed, and this session watches none.
  const auto& [count, window_began, ttl_ms] = *results;
  if (HF_TRY(count) <= kLimit) return Decision{.allowed = true, .retry_after = 0ms};
  const std::chrono::milliseconds ttl(HF_TRY(ttl_ms));
  return Decision{.allowed = false, .retry_after = ttl};
}

// Returns how many of 50 requests were allowed.
Result<int> SendRequests(holdfast::Db& db, const std::string& client) {
  const auto session = db.NewSession();  // Each thread needs a session of its own.
  int allowed = 0;
  for (int i = 0; i < 50; ++i) {
    if (HF_TRY(Admit(*session, client)).allowed) ++allowed;
  }
  return allowed;
}

Status Demonstrate() {
  // With a directory, the counters would survive a restart.
  const auto db = HF_TRY(holdfast::Db::Open({}));

  std::array<std::future<Result<int>>, 4> threads;
  for (auto& thread : threads)
    thread = std::async(std::launch::async, [&] { return SendRequests(*db, "ada"); });
  int allowed = 0;
  for (auto& thread : threads) allowed += HF_TRY(thread.get());
  std::cout << "200 requests of ada: " << allowed << " allowed\n";

  const auto session = db->NewSession();
  const Decision ada = HF_TRY(Admit(*session, "ada"));
  const Decision grace = HF_TRY(Admit(*session, "grace"));
  std::cout << std::boolalpha << "ada is told to wait: " << (ada.retry_after > 0ms) << '\n'
            << "grace is allowed: " << grace.allowed << '\n';
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
