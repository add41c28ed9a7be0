// Feature flags with a gradual rollout. A flag is on for its testers and for a percentage of all
// users. Every check reads the store, so a change takes effect at once.
//
// Output:
//   at 0%: ada
//   at 60%: ada dennis grace
//   at 100%: ada alan barbara dennis edsger grace

#include <cstdint>
#include <iostream>
#include <optional>
#include <string>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::Result, holdfast::Status;

constexpr const char* kPercentages = "flags";

std::string TestersOf(const std::string& flag) { return "flags:testers:" + flag; }

// Returns a number from 0 to 99 that never changes, so that a user keeps a feature while its
// rollout grows. The hash is FNV-1a, because std::hash may differ from one build to the next.
int BucketOf(const std::string& flag, const std::string& user) {
  const std::string text = flag + ":" + user;
  uint32_t hash = 2166136261;
  for (const unsigned char byte : text) hash = (hash ^ byte) * 16777619;
  return static_cast<int>(hash % 100);
}

Status AddTester(DbSession& session, const std::string& flag, const std::string& user) {
  HF_TRY(session.Run(cmd::SAdd(TestersOf(flag), user)));
  return {};
}

Status RollOut(DbSession& session, const std::string& flag, int percent) {
  HF_TRY(session.Run(cmd::HSet(kPercentages, flag, std::to_string(percent))));
  return {};
}

// A flag that has never been set is off.
Result<bool> IsEnabled(DbSession& session, const std::string& flag, const std::string& user) {
  const auto [is_tester, percent] =
      session.RunAll(cmd::SIsMember(TestersOf(flag), user),
                     cmd::HGet(kPercentages, flag).As<std::optional<int>>());
  if (HF_TRY(is_tester)) return true;
  return BucketOf(flag, user) < HF_TRY(percent).value_or(0);
}

Status Demonstrate() {
  const auto db = HF_TRY(holdfast::Db::Open({.directory = "feature-flags-data"}));
  const auto session = db->NewSession();
  HF_TRY_STATUS(AddTester(*session, "new-checkout", "ada"));

  for (const int percent : {0, 60, 100}) {
    HF_TRY_STATUS(RollOut(*session, "new-checkout", percent));
    std::cout << "at " << percent << "%:";
    for (const char* user : {"ada", "alan", "barbara", "dennis", "edsger", "grace"}) {
      if (HF_TRY(IsEnabled(*session, "new-checkout", user))) std::cout << ' ' << user;
    }
    std::cout << '\n';
  }
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
