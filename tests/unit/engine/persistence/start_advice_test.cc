// Whoever reads why a start failed reads what to do next, too.
#include "engine/persistence/directory/start_advice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

using testing::HasSubstr;

std::string Advised(ErrorCode code, const std::string& message) {
  config::Config config;
  MustSet(config, {{"dir", "/srv/data"}, {"import", "/srv/old"}});
  return WithAdvice({code, message}, config).message;
}

TEST(StartAdvice, FitsTheError) {
  EXPECT_THAT(Advised(ErrorCode::kCorruption, "damage in /srv/data/a.aof"),
              HasSubstr("'aof-check --fix /srv/data'"));
  EXPECT_THAT(Advised(ErrorCode::kCorruption, "damage in /srv/old/a.aof"),
              HasSubstr("'aof-check --fix /srv/old'"));
  EXPECT_THAT(Advised(ErrorCode::kBusy, "/srv/data/lock is locked, held by process 7"),
              HasSubstr("; stop that process"));
  EXPECT_THAT(Advised(ErrorCode::kNoSpace, "cannot write x: No space left on device"),
              HasSubstr("; free some space"));
  EXPECT_THAT(Advised(ErrorCode::kUnsupported, "log format version 9 is newer than 1"),
              HasSubstr("; start the version that wrote it"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot open x: Permission denied"), HasSubstr("chown"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot open x: Too many open files"),
              HasSubstr("ulimit -n"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot read x: Input/output error"),
              HasSubstr("dmesg"));
  EXPECT_THAT(
      Advised(ErrorCode::kIoError, "could not listen on 127.0.0.1:1: Address already in use"),
      HasSubstr("('port')"));
}

TEST(StartAdvice, IsNotGivenTwice) {
  const std::string own = "x is not an RDB file; to start without its data move it away";
  EXPECT_EQ(Advised(ErrorCode::kCorruption, own), own);
  EXPECT_EQ(Advised(ErrorCode::kInvalidArgument, "eviction-action spill: no"),
            "eviction-action spill: no");
}

// Of damage anywhere in its data an embedder is told as well.
TEST(StartAdvice, ComesWithTheErrorOfOpen) {
  sim::SimulatedFileSystem disk;
  MustOpen(disk)->NewSession()->Execute({"SET", "k", "v"});
  for (const std::string& path : disk.Paths()) {
    if (path.ends_with(".manifest")) disk.SetContents(path, "no manifest\n");
  }
  const auto opened = Db::Open(OptionsOn(disk));
  ASSERT_FALSE(opened);
  EXPECT_THAT(opened.error().message, HasSubstr("aof-check"));
}

}  // namespace
}  // namespace holdfast::engine_test
