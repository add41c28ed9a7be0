#include "aof/posix_file_system.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace holdfast::aof {
namespace {

class PosixFileSystemTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = std::filesystem::temp_directory_path() / "holdfast-fs-XXXXXX";
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }
  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  PosixFileSystem fs_;
  std::string directory_;
};

TEST_F(PosixFileSystemTest, WritesManyPartsAndReadsThemBack) {
  auto file = fs_.Open(Path("a"), {.write = true, .create = true});
  ASSERT_TRUE(file);
  std::vector<std::string> texts;
  std::string expected;
  for (int i = 0; i < 500; ++i) {
    texts.push_back(i % 7 == 0 ? "" : fmt::format("part {};", i));
    expected += texts.back();
  }
  const std::vector<std::string_view> parts(texts.begin(), texts.end());
  ASSERT_TRUE((*file)->WriteAt(10, parts));
  ASSERT_TRUE((*file)->Sync());
  EXPECT_EQ(*(*file)->Size(), 10 + expected.size());
  std::string back(expected.size() + 100, 'x');
  EXPECT_EQ(*(*file)->ReadAt(10, back), expected.size());
  EXPECT_EQ(back.substr(0, expected.size()), expected);
  EXPECT_EQ(*(*file)->ReadAt(0, std::span(back).first(10)), 10U);
  EXPECT_EQ(back.substr(0, 10), std::string(10, '\0'));
  ASSERT_TRUE((*file)->Truncate(12));
  EXPECT_EQ(*(*file)->Size(), 12U);
  EXPECT_EQ(*(*file)->ReadAt(12, back), 0U);
}

TEST_F(PosixFileSystemTest, AllocatedSpaceExtendsTheFileAndReadsAsZeros) {
  constexpr uint64_t kBytes = uint64_t{256} << 10;
  auto file = fs_.Open(Path("a"), {.write = true, .create = true});
  ASSERT_TRUE(file);
  const std::string_view parts[] = {"kept"};
  ASSERT_TRUE((*file)->WriteAt(0, parts));
  EXPECT_FALSE((*file)->Allocate(UINT64_MAX, 1));
  // The temporary folder may be on a file system that lacks fallocate.
  const Status allocated = (*file)->Allocate(2, kBytes - 2);
  ASSERT_TRUE(allocated || allocated.error().code == ErrorCode::kUnsupported);
  std::string expected = "kept";
  if (allocated) expected.resize(kBytes);
  std::string back(kBytes + 1, 'x');
  back.resize((*file)->ReadAt(0, back).value_or(0));
  EXPECT_EQ(back, expected);
}

// Or what the program prints, having closed its output as daemons do, lands in a log.
TEST_F(PosixFileSystemTest, NoFileGetsAStandardDescriptor) {
  const int input = ::dup(STDIN_FILENO);
  ::close(STDIN_FILENO);
  {
    const auto file = fs_.Open(Path("a"), {.write = true, .create = true});
    const auto lock = fs_.Lock(Path("lock"));
    EXPECT_TRUE(file && lock);
    EXPECT_EQ(::fcntl(STDIN_FILENO, F_GETFD), -1);
    KeepStandardDescriptors();
    EXPECT_EQ(std::filesystem::read_symlink("/proc/self/fd/0"), "/dev/null");
  }
  ::dup2(input, STDIN_FILENO);
  ::close(input);
}

TEST_F(PosixFileSystemTest, WhatMayHoldSecretsIsReadByWhoCouldReadItBefore) {
  const std::string users = Path("users");
  const auto mode_of_new = [&] {
    const std::string path = Path("new");
    EXPECT_TRUE(fs_.Open(path, {.write = true, .create = true, .like = users}));
    struct stat found{};
    EXPECT_EQ(::stat(path.c_str(), &found), 0);
    EXPECT_EQ(::unlink(path.c_str()), 0);
    return found.st_mode & 0777;
  };
  EXPECT_EQ(mode_of_new(), 0600u) << "there is none yet";
  ASSERT_TRUE(fs_.Open(users, {.write = true, .create = true}));
  ASSERT_EQ(::chmod(users.c_str(), 0640), 0);
  EXPECT_EQ(mode_of_new(), 0640u);
}

// Root rewrites what the service, under a user of its own, reads at its next start.
TEST_F(PosixFileSystemTest, WhatReplacesAFileHasItsOwnerAndGroup) {
  const bool root = ::geteuid() == 0;
  const uid_t owner = root ? 12345 : ::geteuid();
  const gid_t group = root ? 23456 : ::getegid();
  const std::string users = Path("users");
  ASSERT_TRUE(fs_.Open(users, {.write = true, .create = true}));
  ASSERT_EQ(::chown(users.c_str(), owner, group), 0);
  ASSERT_EQ(::chmod(users.c_str(), 0640), 0);
  ASSERT_TRUE(fs_.Open(Path("new"), {.write = true, .create = true, .like = users}));
  struct stat found{};
  ASSERT_EQ(::stat(Path("new").c_str(), &found), 0);
  EXPECT_EQ(found.st_uid, owner);
  EXPECT_EQ(found.st_gid, group);
  EXPECT_EQ(found.st_mode & 0777, 0640u);
}

TEST_F(PosixFileSystemTest, ErrorsNameThePath) {
  auto missing = fs_.Open(Path("none"), {});
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, ErrorCode::kNotFound);
  EXPECT_NE(missing.error().message.find(Path("none")), std::string::npos);
  ASSERT_TRUE(fs_.Open(Path("a"), {.write = true, .create = true}));
  auto again = fs_.Open(Path("a"), {.write = true, .create = true, .exclusive = true});
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, ErrorCode::kBusy);
  EXPECT_EQ(fs_.Unlink(Path("none")).error().code, ErrorCode::kNotFound);
  EXPECT_EQ(fs_.Rename(Path("none"), Path("b")).error().code, ErrorCode::kNotFound);
  EXPECT_EQ(fs_.List(Path("none")).error().code, ErrorCode::kNotFound);
  EXPECT_FALSE(fs_.SyncDirectory(Path("none")));
  EXPECT_FALSE(fs_.CreateDirectory(Path("a")));
  EXPECT_FALSE(fs_.CreateDirectory(Path("none/deeper")));
}

TEST_F(PosixFileSystemTest, OffsetsBeyondTheSignedRangeAreErrors) {
  auto file = *fs_.Open(Path("a"), {.write = true, .create = true});
  const std::string_view part = "x";
  char byte;
  EXPECT_FALSE(file->WriteAt(UINT64_MAX, {&part, 1}));
  EXPECT_FALSE(file->ReadAt(UINT64_MAX - 1, {&byte, 1}));
  EXPECT_FALSE(file->Truncate(UINT64_MAX));
}

TEST_F(PosixFileSystemTest, ReadOnlyFilesRefuseWrites) {
  ASSERT_TRUE(fs_.Open(Path("a"), {.write = true, .create = true}));
  auto file = *fs_.Open(Path("a"), {});
  const std::string_view part = "x";
  EXPECT_EQ(file->WriteAt(0, {&part, 1}).error().code, ErrorCode::kIoError);
}

TEST_F(PosixFileSystemTest, AFullDiskIsNoSpace) {
  auto file = *fs_.Open("/dev/full", {.write = true});
  const std::string_view part = "x";
  const Status status = file->WriteAt(0, {&part, 1});
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, ErrorCode::kNoSpace);
  EXPECT_NE(status.error().message.find("No space left"), std::string::npos);
}

// What has no disk cannot be synced: an error shows that the system was asked.
TEST_F(PosixFileSystemTest, SyncsAskTheSystem) {
  const auto file = *fs_.Open("/dev/null", {.write = true});
  EXPECT_FALSE(file->Sync());
}

// tests/crash/other_volumes_test.py shows that the call is made, and that EIO stays an error.
TEST_F(PosixFileSystemTest, ADirectoryOnAVolumeThatCannotSyncItIsNoError) {
  EXPECT_TRUE(fs_.SyncDirectory("/proc"));
  EXPECT_FALSE(fs_.SyncDirectory(Path("absent")));
}

TEST_F(PosixFileSystemTest, Directories) {
  ASSERT_TRUE(fs_.CreateDirectory(Path("d")));
  ASSERT_TRUE(fs_.CreateDirectory(Path("d")));
  EXPECT_TRUE(*fs_.IsDirectory(Path("d")));
  EXPECT_FALSE(*fs_.IsDirectory(Path("e")));
  ASSERT_TRUE(fs_.Open(Path("d/one"), {.write = true, .create = true}));
  ASSERT_TRUE(fs_.Open(Path("d/two"), {.write = true, .create = true}));
  ASSERT_TRUE(fs_.Rename(Path("d/two"), Path("d/three")));
  ASSERT_TRUE(fs_.SyncDirectory(Path("d")));
  auto names = *fs_.List(Path("d"));
  std::sort(names.begin(), names.end());
  EXPECT_EQ(names, (std::vector<std::string>{"one", "three"}));
  EXPECT_TRUE(*fs_.Exists(Path("d/one")));
  ASSERT_TRUE(fs_.Unlink(Path("d/one")));
  EXPECT_FALSE(*fs_.Exists(Path("d/one")));
  EXPECT_FALSE(*fs_.Exists(Path("d/three/below")));
  EXPECT_GT(*fs_.FreeBytes(directory_), 0U);
}

TEST_F(PosixFileSystemTest, LockExcludesAndNamesTheHolder) {
  auto lock = fs_.Lock(Path("lock"));
  ASSERT_TRUE(lock);
  auto second = fs_.Lock(Path("lock"));
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, ErrorCode::kBusy);
  EXPECT_NE(second.error().message.find(fmt::format("process {}", ::getpid())), std::string::npos);
  lock->reset();
  EXPECT_TRUE(fs_.Lock(Path("lock")));
}

// As a program does that forks workers while it has a store open.
TEST_F(PosixFileSystemTest, LockIsNotHeldOnByAChild) {
  auto lock = fs_.Lock(Path("lock"));
  ASSERT_TRUE(lock);
  int asleep[2];  // the child ends when this one is closed here
  ASSERT_EQ(::pipe(asleep), 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::close(asleep[1]);
    char byte;
    ::_exit(::read(asleep[0], &byte, 1) == 0 ? 0 : 1);
  }
  lock->reset();
  EXPECT_TRUE(fs_.Lock(Path("lock")));
  ::close(asleep[0]);
  ::close(asleep[1]);
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// A worker that outlives the program, which was killed, does not keep the next start waiting.
TEST_F(PosixFileSystemTest, LockEndsWithItsProcessThoughAChildOfItLives) {
  int alive[2];   // the worker says so
  int asleep[2];  // it ends when this one is closed here
  ASSERT_EQ(::pipe(alive), 0);
  ASSERT_EQ(::pipe(asleep), 0);
  const pid_t program = ::fork();
  if (program == 0) {
    const auto lock = fs_.Lock(Path("lock"));
    if (!lock || ::fork() != 0) ::_exit(lock ? 0 : 1);  // no destructor runs
    ::close(asleep[1]);
    char byte = 1;
    if (::write(alive[1], &byte, 1) == 1) static_cast<void>(::read(asleep[0], &byte, 1));
    ::_exit(0);
  }
  ::close(alive[1]);
  int status = 0;
  ASSERT_EQ(::waitpid(program, &status, 0), program);
  ASSERT_EQ(status, 0);
  char byte;
  ASSERT_EQ(::read(alive[0], &byte, 1), 1);
  const auto next = fs_.Lock(Path("lock"));
  EXPECT_TRUE(next) << next.error().message;
  for (const int end : {alive[0], asleep[0], asleep[1]}) ::close(end);
}

TEST_F(PosixFileSystemTest, AChildThatEndsLeavesTheLock) {
  auto lock = fs_.Lock(Path("lock"));
  ASSERT_TRUE(lock);
  const pid_t child = ::fork();
  if (child == 0) {
    lock->reset();
    ::_exit(0);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_FALSE(fs_.Lock(Path("lock")));
}

TEST_F(PosixFileSystemTest, LockEndsWithItsProcess) {
  const pid_t child = ::fork();
  if (child == 0) {
    auto lock = fs_.Lock(Path("lock"));
    ::_exit(lock ? 0 : 1);  // no destructor runs
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  ASSERT_EQ(status, 0);
  EXPECT_TRUE(fs_.Lock(Path("lock")));
}

}  // namespace
}  // namespace holdfast::aof
