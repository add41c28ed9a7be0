// A registry of service instances. Each instance holds a lease, which it renews with heartbeats. An
// instance that crashes drops out when its lease expires.
//
// Output:
//   announced: api-1
//   announced: api-2
//   announced: api-3
//   api-1 is at 10.0.0.1:8080

#include <chrono>
#include <iostream>
#include <map>
#include <string>
#include <thread>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"
#include "holdfast/subscription.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::Result, holdfast::Status;
using namespace std::chrono_literals;

struct Instance {
  std::string service;
  std::string name;
  std::string address;
};

// A service is a hash with one field for each instance. Its channel has the same name.
std::string KeyOf(const std::string& service) { return "service:" + service; }

// An instance repeats this call well within its lease. Each field has its own expiry time.
Status Heartbeat(DbSession& session, const Instance& instance, std::chrono::milliseconds lease) {
  HF_TRY(session.Run(
      cmd::HSetEx(KeyOf(instance.service), {{instance.name, instance.address}}, {.ttl = lease})));
  return {};
}

Status Register(DbSession& session, const Instance& instance, std::chrono::milliseconds lease) {
  HF_TRY_STATUS(Heartbeat(session, instance, lease));
  HF_TRY(session.Run(cmd::Publish(KeyOf(instance.service), instance.name)));
  return {};
}

Status Deregister(DbSession& session, const Instance& instance) {
  HF_TRY(session.Run(cmd::HDel(KeyOf(instance.service), instance.name)));
  return {};
}

// Returns the address of each instance whose lease has not expired.
Result<std::map<std::string, std::string>> LookUp(DbSession& session, const std::string& service) {
  return session.Run(cmd::HGetAll(KeyOf(service)));
}

Status Demonstrate() {
  // The registry needs no directory, because the next heartbeats fill it again after a restart.
  const auto db = HF_TRY(holdfast::Db::Open({}));
  const auto session = db->NewSession();
  const auto announcements = HF_TRY(db->Subscribe({.channels = {KeyOf("api")}}));

  const Instance healthy = {"api", "api-1", "10.0.0.1:8080"};
  const Instance stopping = {"api", "api-2", "10.0.0.2:8080"};
  const Instance crashing = {"api", "api-3", "10.0.0.3:8080"};
  HF_TRY_STATUS(Register(*session, healthy, 10min));
  HF_TRY_STATUS(Register(*session, stopping, 10min));
  HF_TRY_STATUS(Register(*session, crashing, 10ms));
  while (const auto message = HF_TRY(announcements->Next(0ms)))
    std::cout << "announced: " << message->payload << '\n';

  std::this_thread::sleep_for(50ms);  // The crashed instance sends no heartbeat.
  HF_TRY_STATUS(Heartbeat(*session, healthy, 10min));
  HF_TRY_STATUS(Deregister(*session, stopping));

  const auto instances = HF_TRY(LookUp(*session, "api"));
  for (const auto& [name, address] : instances) std::cout << name << " is at " << address << '\n';
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
