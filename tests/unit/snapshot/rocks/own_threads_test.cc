// RocksDB's jobs on threads of the tier's own.
#include "snapshot/env/own_threads.h"

#include <gtest/gtest.h>
#include <rocksdb/file_system.h>

#include <latch>
#include <memory>

namespace holdfast::snapshot {
namespace {

using rocksdb::Env;

std::unique_ptr<Env> Own() {
  return WithOwnThreads(rocksdb::NewCompositeEnv(rocksdb::FileSystem::Default()));
}

// Each job ends when all have begun.
TEST(OwnThreadsTest, AsManyJobsRunAtOnceAsWereAskedFor) {
  std::latch begun(4);  // outlives the threads
  const auto env = Own();
  env->IncBackgroundThreadsIfNeeded(3, Env::LOW);
  env->IncBackgroundThreadsIfNeeded(1, Env::LOW);
  EXPECT_EQ(env->GetBackgroundThreads(Env::LOW), 3);
  for (int i = 0; i < 3; ++i)
    env->Schedule([](void* latch) { static_cast<std::latch*>(latch)->arrive_and_wait(); }, &begun,
                  Env::LOW, nullptr, nullptr);
  begun.arrive_and_wait();
}

// If there were any, all compactions into the last level would wait for each other there.
TEST(OwnThreadsTest, ThereAreNoneOfTheLowestPriority) {
  EXPECT_EQ(Own()->GetBackgroundThreads(Env::BOTTOM), 0);
}

TEST(OwnThreadsTest, WhatHasNotBegunIsTakenBack) {
  struct {
    std::latch begun{2};
    std::latch ends{1};
  } job;  // outlives the thread
  const auto env = Own();
  env->IncBackgroundThreadsIfNeeded(1, Env::HIGH);
  env->Schedule(
      [](void* latches) {
        auto* const both = static_cast<decltype(job)*>(latches);
        both->begun.arrive_and_wait();
        both->ends.wait();
      },
      &job, Env::HIGH, nullptr, nullptr);
  job.begun.arrive_and_wait();
  int dropped = 0;
  const auto never = [](void*) { FAIL(); };
  const auto drop = [](void* count) { ++*static_cast<int*>(count); };
  env->Schedule(never, &dropped, Env::HIGH, &dropped, drop);
  env->Schedule(never, &dropped, Env::HIGH, &dropped, drop);
  EXPECT_EQ(env->GetThreadPoolQueueLen(Env::HIGH), 2u);
  EXPECT_EQ(env->UnSchedule(&dropped, Env::HIGH), 2);
  EXPECT_EQ(dropped, 2);
  job.ends.count_down();
}

}  // namespace
}  // namespace holdfast::snapshot
