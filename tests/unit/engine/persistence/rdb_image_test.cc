// StorePersistence::WriteRdbImage in every configuration: the image has the contents of one
// instant, and a caller that gives up, a closing store and a full disk leave the store in working
// order.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "aof/check/scratch_directory.h"
#include "aof/posix_file_system.h"
#include "engine/persistence/store_persistence.h"
#include "holdfast/check.h"
#include "snapshot/rdb/rdb_reader.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

using ImageContents = std::map<std::string, std::string>;
using ImageFields = std::vector<std::pair<std::string, std::string>>;

// Maps "database:key" to the value of a string or to the size of a collection, followed by "@" if
// the key expires. The code of a library is found under "library".
Result<ImageContents> ReadImage(const RdbImage& image) {
  const auto reader = HF_TRY(snapshot::RdbReader::Open(*image.file, image.bytes));
  ImageContents contents;
  for (snapshot::RdbEntry entry; HF_TRY(reader->Next(entry));) {
    std::string value = entry.value;
    if (entry.type != memtable::ValueType::kString) {
      int items = 0;
      for (memtable::CollectionItem item; HF_TRY(reader->NextItem(item));) ++items;
      value = fmt::format("{} items", items);
    }
    if (entry.expiry_ms != memtable::kNoExpiry) value += '@';
    const std::string name =
        entry.is_library ? "library" : fmt::format("{}:{}", entry.database, entry.key);
    if (!contents.emplace(name, value).second)
      return MakeError(ErrorCode::kCorruption, name + " appears twice");
  }
  if (!reader->has_checksum()) return MakeError(ErrorCode::kCorruption, "there is no checksum");
  return contents;
}

std::string BytesOfImage(const RdbImage& image) {
  std::string bytes(image.bytes, '\0');
  bytes.resize(image.file->ReadAt(0, bytes).value());
  return bytes;
}

// Calls a hook before each write to an image. An error of the hook is the error of the write.
class ImageDisk final : public aof::PosixFileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    auto file = HF_TRY(aof::PosixFileSystem::Open(path, mode));
    if (!path.contains("/temp-") || !path.ends_with(".tmp")) return file;
    return std::make_unique<Hooked>(std::move(file), *this);
  }

  std::function<Status()> before_write;

 private:
  class Hooked final : public File {
   public:
    Hooked(std::unique_ptr<File> file, ImageDisk& disk) : file_(std::move(file)), disk_(disk) {}
    Result<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
      return file_->ReadAt(offset, out);
    }
    Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
      if (disk_.before_write) HF_TRY_STATUS(disk_.before_write());
      return file_->WriteAt(offset, parts);
    }
    Status Sync() override { return file_->Sync(); }
    Status Truncate(uint64_t size) override { return file_->Truncate(size); }
    Result<uint64_t> Size() override { return file_->Size(); }

   private:
    std::unique_ptr<File> file_;
    ImageDisk& disk_;
  };
};

struct ImageSetup {
  const char* name;
  bool tier = false;
  bool log = false;
  bool in_memory = false;
};

class RdbImageTest : public testing::TestWithParam<ImageSetup> {
 protected:
  static constexpr char kLibrary[] =
      "#!lua name=one\nredis.register_function('one', function() return 1 end)";

  RdbImageTest() {
    const ImageSetup& setup = GetParam();
    MustSet(config_, {{"dir", folder_.path()},
                      {"databases", "4"},
                      {"save", ""},
                      {"rdbcompression", "no"},
                      {"appendonly", setup.log ? "yes" : "no"},
                      {"eviction-action", setup.tier ? "spill" : "drop"}});
    store_ = Store::Open({.config = &config_,
                          .clock = &clock_,
                          .random = &random_,
                          .file_system = &disk_,
                          .in_memory = setup.in_memory})
                 .value();
    executor_ = std::make_unique<Executor>(store_->execution());
    client_ = std::make_unique<ParkingClient>(*executor_);
  }

  std::string Run(const Command& command) { return client_->Run(command); }
  Result<RdbImage> Write(const RdbImageRequest& request = {}) {
    return store_->log().WriteRdbImage(request);
  }
  // The values fill the writer's buffer several times, so the first write comes early in the walk.
  ImageContents Fill() {
    ImageContents contents;
    for (int i = 0; i < 400; ++i) {
      const std::string key = fmt::format("key{}", i);
      const std::string value(i % 2 == 0 ? 20'000 : 10, static_cast<char>('a' + i % 26));
      HF_CHECK(Run({"SET", key, value}) == "OK");
      contents["0:" + key] = value;
    }
    Command push = {"RPUSH", "list"};
    for (int i = 0; i < 5000; ++i) push.push_back(fmt::format("element{}", i));
    HF_CHECK(Run(push) == "5000" && Run({"MOVE", "list", "2"}) == "1");
    HF_CHECK(Run({"FUNCTION", "LOAD", kLibrary}) == "one");
    contents["2:list"] = "5000 items";
    contents["library"] = kLibrary;
    return contents;
  }
  void OnFirstWrite(std::function<void()> action) {
    disk_.before_write = [action = std::move(action)]() mutable {
      if (action) std::exchange(action, nullptr)();
      return Status();
    };
  }
  static void ExpectContents(const Result<RdbImage>& image, const ImageContents& wanted) {
    ASSERT_TRUE(image) << image.error().message;
    const Result<ImageContents> found = ReadImage(*image);
    ASSERT_TRUE(found) << found.error().message;
    EXPECT_EQ(found->size(), wanted.size());
    EXPECT_TRUE(*found == wanted);
  }

  const aof::ScratchDirectory folder_ = aof::ScratchDirectory::Make().value();
  ImageDisk disk_;
  config::Config config_;
  TestClock clock_;
  SystemRandom random_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<ParkingClient> client_;
};

TEST_P(RdbImageTest, HasTheContentsAtTheCut) {
  const ImageContents wanted = Fill();
  OnFirstWrite([this] {
    for (int i = 0; i < 400; ++i) Run({"APPEND", fmt::format("key{}", i), "later"});
    Run({"SET", "new", "later"});
    Run({"SWAPDB", "0", "2"});
    Run({"LPOP", "list"});
    Run({"FUNCTION", "FLUSH"});
  });
  int cuts = 0;
  RdbImageRequest request;
  request.at_cut = [&cuts] { return ImageFields{{"repl-id", fmt::format("cut{}", ++cuts)}}; };
  const Result<RdbImage> image = Write(request);
  ASSERT_NO_FATAL_FAILURE(ExpectContents(image, wanted));
  EXPECT_EQ(Run({"LLEN", "list"}), "4999");
  EXPECT_EQ(cuts, 1);
  EXPECT_FALSE(image->has_field_expiry);
  EXPECT_TRUE(BytesOfImage(*image).starts_with("REDIS0010"));
  EXPECT_TRUE(BytesOfImage(*image).contains("cut1"));
  for (const auto& entry : std::filesystem::directory_iterator(folder_.path()))
    EXPECT_NE(entry.path().extension(), ".rdb");
}

// A store with a tier writes the file from a checkpoint, which FLUSHALL does not affect.
TEST_P(RdbImageTest, StartsOverIfFlushAllInterruptsTheWalk) {
  const ImageContents before = Fill();
  OnFirstWrite([this] {
    Run({"FLUSHALL"});
    Run({"SET", "after", "1"});
  });
  int cuts = 0;
  RdbImageRequest request;
  request.at_cut = [&cuts] { return ImageFields{{"repl-id", fmt::format("cut{}", ++cuts)}}; };
  const Result<RdbImage> image = Write(request);
  const ImageContents after = {{"0:after", "1"}, {"library", kLibrary}};
  ASSERT_NO_FATAL_FAILURE(ExpectContents(image, GetParam().tier ? before : after));
  EXPECT_EQ(cuts, GetParam().tier ? 1 : 2);
  EXPECT_EQ(BytesOfImage(*image).contains("cut1"), GetParam().tier);
  EXPECT_EQ(image->file->Size().value(), image->bytes);
}

TEST_P(RdbImageTest, KeepsExpiredKeysAndChoosesTheFormatForFields) {
  store_->services().active_expire->store(false);
  ASSERT_EQ(Run({"SET", "old", "1", "PX", "10"}), "OK");
  ASSERT_EQ(Run({"HSET", "hash", "a", "1", "b", "2"}), "2");
  ASSERT_EQ(Run({"HPEXPIRE", "hash", "10", "FIELDS", "1", "a"}), "1");
  clock_.SetMs(clock_.NowMs() + 1000);
  for (const bool valkey : {false, true}) {
    RdbImageRequest request;
    request.valkey_format = valkey;
    const Result<RdbImage> image = Write(request);
    ASSERT_NO_FATAL_FAILURE(ExpectContents(image, {{"0:old", "1@"}, {"0:hash", "2 items"}}));
    EXPECT_TRUE(image->has_field_expiry);
    EXPECT_TRUE(BytesOfImage(*image).starts_with(valkey ? "VALKEY080" : "REDIS0012"));
  }
}

TEST_P(RdbImageTest, WritesOnlyTheFunctionsOnRequest) {
  Fill();
  RdbImageRequest request;
  request.functions_only = true;
  ExpectContents(Write(request), {{"library", kLibrary}});
}

TEST_P(RdbImageTest, CallersAndSavesTakeTurns) {
  const ImageContents wanted = Fill();
  std::vector<std::thread> callers;
  for (int i = 0; i < 3; ++i) {
    callers.emplace_back([&] {
      for (int round = 0; round < 2; ++round) {
        static_cast<void>(store_->log().StartSave(/*schedule=*/true));
        ExpectContents(Write(), wanted);
      }
    });
  }
  for (std::thread& caller : callers) caller.join();
}

TEST_P(RdbImageTest, AFullDiskIsAnError) {
  const ImageContents wanted = Fill();
  disk_.before_write = []() -> Status { return MakeError(ErrorCode::kNoSpace, "full"); };
  const Result<RdbImage> failed = Write();
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().code, ErrorCode::kNoSpace);
  disk_.before_write = nullptr;
  ExpectContents(Write(), wanted);
}

TEST_P(RdbImageTest, AWaitingCallerCanGiveUp) {
  const ImageContents wanted = Fill();
  int questions = 0;
  OnFirstWrite([&] {
    std::thread([&] {
      RdbImageRequest request;
      request.keep_going = [&questions] { return ++questions < 3; };
      const Result<RdbImage> second = Write(request);
      ASSERT_FALSE(second);
      EXPECT_EQ(second.error().code, ErrorCode::kUnavailable);
    }).join();
  });
  ExpectContents(Write(), wanted);
  EXPECT_EQ(questions, 3);
}

TEST_P(RdbImageTest, EndsWhenTheStoreCloses) {
  Fill();
  OnFirstWrite([this] { store_->log().LetWaitersGo(); });
  const Result<RdbImage> image = Write();
  ASSERT_FALSE(image);
  EXPECT_EQ(image.error().code, ErrorCode::kUnavailable);
}

INSTANTIATE_TEST_SUITE_P(
    Configurations, RdbImageTest,
    testing::Values(ImageSetup{.name = "TierAndLog", .tier = true, .log = true},
                    ImageSetup{.name = "TierAlone", .tier = true},
                    ImageSetup{.name = "LogAlone", .log = true},
                    ImageSetup{.name = "NoPersistence"},
                    ImageSetup{.name = "InMemory", .in_memory = true}),
    [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace holdfast::engine_test
