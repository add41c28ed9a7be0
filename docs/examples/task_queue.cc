// A task queue that loses no task. A worker moves each task to a list of its own, and removes it
// from there when it is done. After a crash, the unfinished tasks return to the queue. A task can
// therefore run twice, and must be safe to repeat.
//
// Output:
//   finished: resize photo 1
//   interrupted: resize photo 2
//   returned to the queue: resize photo 2
//   finished: resize photo 2
//   finished: resize photo 3

#include <chrono>
#include <iostream>
#include <optional>
#include <string>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using cmd::Side;
using holdfast::DbSession, holdfast::Result, holdfast::Status;
using namespace std::chrono_literals;

constexpr const char* kQueue = "tasks";

std::string ActiveTasksOf(const std::string& worker) { return "tasks:active:" + worker; }

Status Enqueue(DbSession& session, const std::string& task) {
  HF_TRY(session.Run(cmd::RPush(kQueue, task)));
  return {};
}

// Waits for a task. The move is atomic, so the task is always in exactly one list.
Result<std::optional<std::string>> Take(DbSession& session, const std::string& worker) {
  return session.Run(cmd::BLMove(kQueue, ActiveTasksOf(worker), Side::kLeft, Side::kRight, 100ms));
}

Status Finish(DbSession& session, const std::string& worker, const std::string& task) {
  HF_TRY(session.Run(cmd::LRem(ActiveTasksOf(worker), 1, task)));
  std::cout << "finished: " << task << '\n';
  return {};
}

// Returns the worker's unfinished tasks to the front of the queue, in their original order.
Status Recover(DbSession& session, const std::string& worker) {
  const auto put_back = cmd::LMove(ActiveTasksOf(worker), kQueue, Side::kRight, Side::kLeft);
  while (const auto task = HF_TRY(session.Run(put_back)))
    std::cout << "returned to the queue: " << *task << '\n';
  return {};
}

// This run of the application ends in the middle of its second task.
Status FirstRun() {
  const auto db = HF_TRY(holdfast::Db::Open({.directory = "task-queue-data"}));
  const auto session = db->NewSession();
  for (const char* task : {"resize photo 1", "resize photo 2", "resize photo 3"})
    HF_TRY_STATUS(Enqueue(*session, task));

  if (const auto task = HF_TRY(Take(*session, "worker-1")))
    HF_TRY_STATUS(Finish(*session, "worker-1", *task));
  if (const auto task = HF_TRY(Take(*session, "worker-1")))
    std::cout << "interrupted: " << *task << '\n';
  return db->Close();
}

Status SecondRun() {
  const auto db = HF_TRY(holdfast::Db::Open({.directory = "task-queue-data"}));
  const auto session = db->NewSession();
  HF_TRY_STATUS(Recover(*session, "worker-1"));
  // A real worker would go on waiting when the queue is empty.
  while (const auto task = HF_TRY(Take(*session, "worker-1")))
    HF_TRY_STATUS(Finish(*session, "worker-1", *task));
  return db->Close();
}

Status Demonstrate() {
  HF_TRY_STATUS(FirstRun());
  return SecondRun();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
