// Whoever reads why a start failed reads what to do next, too.
#include "engine/persistence/directory/start_advice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <new>
#include <string>

#include "engine/commands/context.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

class StartAdviceTest : public testing::Test {
 protected:
  StartAdviceTest() { MustSet(config_, {{"dir", "/srv/data"}, {"import", "/srv/old"}}); }

  std::string Advised(ErrorCode code, const std::string& message,
                      FailureCause cause = FailureCause::kUnknown) {
    return WithAdvice(parts_.failures->Note({code, message}, cause), parts_).message;
  }

  config::Config config_;
  const StoreParts parts_{.config = &config_};
};

TEST_F(StartAdviceTest, FitsTheError) {
  EXPECT_THAT(Advised(ErrorCode::kCorruption, "a"),
              HasSubstr("'aof-check --fix /srv/data' recovers"));
  parts_.failures->set_source(DataSource::kImport);
  EXPECT_THAT(Advised(ErrorCode::kCorruption, "b", FailureCause::kDamagedCheckpoint),
              HasSubstr("'aof-check --fix /srv/old' goes back"));
  EXPECT_THAT(Advised(ErrorCode::kBusy, "/srv/data/lock is locked, held by process 7"),
              HasSubstr("; stop that process"));
  EXPECT_THAT(Advised(ErrorCode::kNoSpace, "cannot write x: No space left on device"),
              HasSubstr("; free some space"));
  EXPECT_THAT(Advised(ErrorCode::kNoSpace, std::string(commands::errors::kNoMemory)),
              HasSubstr("; give the process more memory"));
  EXPECT_THAT(Advised(ErrorCode::kUnsupported, "format version 9 is newer than 1"),
              HasSubstr("; start the version that wrote it"));
  EXPECT_THAT(Advised(ErrorCode::kUnsupported, "c", FailureCause::kLogVersion),
              EndsWith("'aof-check --fix /srv/old' restores the version number"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot open x: Permission denied"), HasSubstr("chown"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot open x: Too many open files"),
              HasSubstr("ulimit -n"));
  EXPECT_THAT(Advised(ErrorCode::kIoError, "cannot read x: Input/output error"),
              HasSubstr("dmesg"));
  EXPECT_THAT(CouldNotStart(std::bad_alloc()).error().message, HasSubstr("not enough memory"));
}

TEST_F(StartAdviceTest, DoesNotDependOnTheWordsInAPath) {
  for (const std::string path : {"listen", "bad_alloc", "move the logs", "no memory", "a.sst"}) {
    const std::string denied = Advised(
        ErrorCode::kIoError, "cannot open lock file " + path + "/holdfast.lock: Permission denied");
    EXPECT_THAT(denied, HasSubstr("must own the directory"));
    EXPECT_THAT(denied, Not(HasSubstr("ports")));
    EXPECT_THAT(Advised(ErrorCode::kNoSpace, "cannot write " + path + ": No space left on device"),
                HasSubstr("; free some space"));
    EXPECT_THAT(Advised(ErrorCode::kCorruption, "damage in " + path),
                HasSubstr("recovers as much as possible"));
  }
}

TEST_F(StartAdviceTest, IsNotGivenTwice) {
  const std::string own = "x is not an RDB file; to start without its data move it away";
  EXPECT_EQ(Advised(ErrorCode::kCorruption, own, FailureCause::kDamageWithAdvice), own);
  EXPECT_EQ(Advised(ErrorCode::kInvalidArgument, "eviction-action spill: no"),
            "eviction-action spill: no");
  const std::string once = Advised(ErrorCode::kBusy, "the directory is locked");
  EXPECT_EQ(WithAdvice({ErrorCode::kBusy, once}, parts_).message, once);
}

TEST_F(StartAdviceTest, FollowsTheErrorThatIsReported) {
  const Error first =
      parts_.failures->Note({ErrorCode::kUnsupported, "one"}, FailureCause::kLibrary);
  parts_.failures->Note({ErrorCode::kUnsupported, "two"}, FailureCause::kCommand);
  EXPECT_THAT(WithAdvice({first.code, "import x: " + first.message}, parts_).message,
              HasSubstr("FUNCTION DELETE"));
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
