// Leader election by a lock that expires. A leader can stall past the end of its lease without
// noticing, so the lock alone does not keep two leaders from acting at once. Each term therefore
// has a fencing token, which is greater than all earlier ones, and the protected resource refuses a
// token that is older than the newest one that it has seen.
//
// Output:
//   a leads with token 1
//   b does not get the lock
//   the write with token 1 is accepted
//   b leads with token 2
//   the write with token 2 is accepted
//   the write with token 1 is refused
//   a can renew its lease: false
//   a can release the lock: false
//   b can release the lock: true

#include <chrono>
#include <cstdint>
#include <iostream>
#include <optional>
#include <string>
#include <thread>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::Result, holdfast::Status;
using std::chrono::milliseconds;
using namespace std::chrono_literals;

// The lock holds the token of the current term. The counter never expires.
constexpr const char* kLock = "leader";
constexpr const char* kCounter = "leader:last-token";

// Returns the token of a new term, or nothing if there is a leader. A script runs atomically.
Result<std::optional<int64_t>> Campaign(DbSession& session, milliseconds lease) {
  constexpr const char* kScript = R"(
    if redis.call('EXISTS', KEYS[1]) == 1 then return nil end
    local token = redis.call('INCR', KEYS[2])
    redis.call('SET', KEYS[1], token, 'PX', ARGV[1])
    return token)";
  return session.Run(
      cmd::Eval<std::optional<int64_t>>(kScript, {kLock, kCounter}, std::to_string(lease.count())));
}

// Lets the lease run for so long from now. Returns false if the term has already ended.
Result<bool> Renew(DbSession& session, int64_t token, milliseconds lease) {
  constexpr const char* kScript = R"(
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('PEXPIRE', KEYS[1], ARGV[2]))";
  return session.Run(
      cmd::Eval<bool>(kScript, kLock, {std::to_string(token), std::to_string(lease.count())}));
}

// Ends the term early. A plain DEL could remove the lock of the next leader.
Result<bool> Release(DbSession& session, int64_t token) {
  constexpr const char* kScript = R"(
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('DEL', KEYS[1]))";
  return session.Run(cmd::Eval<bool>(kScript, kLock, std::to_string(token)));
}

// This stands in for the resource that only the leader may change. A real one must check the token
// and apply the write in one atomic step.
class Resource {
 public:
  void Write(int64_t token) {
    const bool accepted = token >= newest_token_;
    if (accepted) newest_token_ = token;
    std::cout << "the write with token " << token
              << (accepted ? " is accepted\n" : " is refused\n");
  }

 private:
  int64_t newest_token_ = 0;
};

Result<std::optional<int64_t>> CampaignAs(DbSession& session, const std::string& name) {
  const auto token = HF_TRY(Campaign(session, 10min));
  if (token) {
    std::cout << name << " leads with token " << *token << '\n';
  } else {
    std::cout << name << " does not get the lock\n";
  }
  return token;
}

Status Demonstrate() {
  // With `appendfsync always`, not even a power failure makes the store issue a token twice.
  const auto db = HF_TRY(holdfast::Db::Open(
      {.directory = "leader-election-data", .settings = {{"appendfsync", "always"}}}));
  const auto a = db->NewSession();
  const auto b = db->NewSession();
  Resource resource;

  const auto token_a = HF_TRY(CampaignAs(*a, "a"));
  if (!token_a) return db->Close();
  HF_TRY(CampaignAs(*b, "b"));
  resource.Write(*token_a);

  // Leader a stalls for longer than its lease, which is shortened here to save time.
  HF_TRY(Renew(*a, *token_a, 10ms));
  std::this_thread::sleep_for(50ms);
  const auto token_b = HF_TRY(CampaignAs(*b, "b"));
  if (!token_b) return db->Close();
  resource.Write(*token_b);

  // When a wakes up, it still believes that it is the leader.
  resource.Write(*token_a);
  const bool renewed = HF_TRY(Renew(*a, *token_a, 10min));
  const bool released_by_a = HF_TRY(Release(*a, *token_a));
  const bool released_by_b = HF_TRY(Release(*b, *token_b));
  std::cout << std::boolalpha << "a can renew its lease: " << renewed << '\n'
            << "a can release the lock: " << released_by_a << '\n'
            << "b can release the lock: " << released_by_b << '\n';
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
