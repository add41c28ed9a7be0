// Live analytics for a web site. Several threads record page views, and a dashboard reads the most
// viewed pages and the number of distinct visitors of each minute.
//
// Output:
//   about 50 visitors
//   /: 2000 views
//   /pricing: 1200 views

#include <array>
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::Status;
using Minute = std::chrono::sys_time<std::chrono::minutes>;

constexpr std::chrono::hours kRetention(24);

std::string KeyOf(const std::string& metric, Minute minute) {
  return metric + ":" + std::to_string(minute.time_since_epoch().count());
}

// A sorted set ranks the pages. A HyperLogLog estimates any number of visitors in at most 12 KB.
// The transaction ensures that no key is left without a TTL, even by a crash.
Status RecordView(DbSession& session, Minute minute, std::string_view page,
                  std::string_view visitor) {
  const std::string pages = KeyOf("pages", minute);
  const std::string visitors = KeyOf("visitors", minute);
  const auto results =
      HF_TRY(session.Atomically(cmd::ZIncrBy(pages, 1, page), cmd::Expire(pages, kRetention),
                                cmd::PfAdd(visitors, visitor), cmd::Expire(visitors, kRetention)));
  // The results are missing only if a watched key has changed, and this session watches none.
  const auto& [views, pages_expire, added, visitors_expire] = *results;
  HF_TRY(views);
  HF_TRY(added);
  return {};
}

Status ShowDashboard(DbSession& session, Minute minute) {
  const auto [visitors, top_pages] =
      session.RunAll(cmd::PfCount(KeyOf("visitors", minute)),
                     cmd::ZRangeWithScores(KeyOf("pages", minute), 0, 1, {.reverse = true}));
  const int64_t count = HF_TRY(visitors);
  std::cout << "about " << count << " visitors\n";
  const std::vector<cmd::ScoredMember> ranking = HF_TRY(top_pages);
  for (const auto& [page, views] : ranking) std::cout << page << ": " << views << " views\n";
  return {};
}

Status SimulateTraffic(holdfast::Db& db, Minute minute) {
  constexpr std::array kPages = {"/",        "/",        "/",        "/",     "/",
                                 "/pricing", "/pricing", "/pricing", "/docs", "/blog"};
  const auto session = db.NewSession();  // Each thread needs a session of its own.
  for (int i = 0; i < 1000; ++i) {
    const std::string visitor = "visitor-" + std::to_string(i % 50);
    HF_TRY_STATUS(RecordView(*session, minute, kPages[i % kPages.size()], visitor));
  }
  return {};
}

Status Demonstrate() {
  const auto db = HF_TRY(holdfast::Db::Open({.directory = "analytics-data"}));
  const Minute now = std::chrono::floor<std::chrono::minutes>(std::chrono::system_clock::now());

  std::array<std::future<Status>, 4> threads;
  for (auto& thread : threads)
    thread = std::async(std::launch::async, [&] { return SimulateTraffic(*db, now); });
  for (auto& thread : threads) HF_TRY_STATUS(thread.get());

  HF_TRY_STATUS(ShowDashboard(*db->NewSession(), now));
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
