// A real disk whose calls a test can watch or fail, and a store that a test drives like a server.
// A cold tier needs real files, so the simulated disk cannot be used with one.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/commands/network.h"
#include "engine/support/mutex.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {

class HookedDisk final : public aof::PosixFileSystem {
 public:
  // It runs before a call, and its error is the error of the call. No other call runs meanwhile.
  using Hook = std::function<Status(sim::Call call, const std::string& path)>;

  void set_hook(Hook hook) {
    const MutexLock lock(mutex_);
    hook_ = std::move(hook);
  }

  // Before each rename, removal and sync, `from` is copied as a kill at that moment would leave it.
  // The paths of the copies, which begin with `prefix`, are added to `copies`.
  void CopyAtEachStep(const std::string& from, const std::string& prefix,
                      std::vector<std::string>& copies) {
    set_hook([from, prefix, &copies](sim::Call call, const std::string& path) {
      if (call == sim::kRead || call == sim::kWrite || !path.starts_with(from) ||
          path.contains("live-tier") || (call == sim::kSync && path.contains(".checkpoint/")))
        return Status();
      Copy(from, copies.emplace_back(prefix + std::to_string(copies.size())));
      return Status();
    });
  }

  // RocksDB changes files behind the hook's back, but none that the manifest lists.
  static void Copy(const std::string& from, const std::string& to) {
    namespace fs = std::filesystem;
    std::error_code ignored;
    fs::create_directory(to);
    for (const auto& entry : fs::directory_iterator(from, ignored)) {
      const fs::path name = entry.path().filename();
      if (entry.is_regular_file(ignored)) {
        fs::copy(entry.path(), to / name, ignored);
      } else if (name != "live-tier") {
        Copy(entry.path(), to / name);
      }
    }
  }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return std::make_unique<Hooked>(HF_TRY(PosixFileSystem::Open(path, mode)), *this, path);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return Call(sim::kRename, to, [&] { return PosixFileSystem::Rename(from, to); });
  }
  Status Unlink(const std::string& path) override {
    return Call(sim::kUnlink, path, [&] { return PosixFileSystem::Unlink(path); });
  }
  Status SyncDirectory(const std::string& path) override {
    return Call(sim::kSyncDirectory, path, [] { return Status(); });
  }

 private:
  template <typename Action>
  auto Call(sim::Call call, const std::string& path, const Action& action) -> decltype(action()) {
    const MutexLock lock(mutex_);
    if (hook_) HF_TRY_STATUS(hook_(call, path));
    return action();
  }

  class Hooked final : public File {
   public:
    Hooked(std::unique_ptr<File> file, HookedDisk& disk, std::string path)
        : file_(std::move(file)), disk_(disk), path_(std::move(path)) {}
    Result<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
      return disk_.Call(sim::kRead, path_, [&] { return file_->ReadAt(offset, out); });
    }
    Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
      return disk_.Call(sim::kWrite, path_, [&] { return file_->WriteAt(offset, parts); });
    }
    Status Sync() override {
      return disk_.Call(sim::kSync, path_, [] { return Status(); });
    }
    Status Truncate(uint64_t size) override { return file_->Truncate(size); }
    Result<uint64_t> Size() override { return file_->Size(); }

   private:
    std::unique_ptr<File> file_;
    HookedDisk& disk_;
    const std::string path_;
  };

  Mutex mutex_;
  Hook hook_ HF_GUARDED_BY(mutex_);
};

class DrivenStore {
 public:
  // The process ends if the store cannot be opened.
  DrivenStore(FileSystem& disk, const std::string& directory, const Settings& settings,
              commands::Dialer* dialer = nullptr, RandomSource* random = nullptr) {
    MustSet(config_, {{"dir", directory}, {"save", ""}, {"enable-debug-command", "yes"}});
    for (const auto& [name, value] : settings) {
      const Command words = name == "replicaof" ? Split(value) : Command{value};
      EXPECT_TRUE(config_.SetAtStart(name, words)) << name;
    }
    auto opened = Store::Open({.config = &config_,
                               .clock = &clock_,
                               .random = random != nullptr ? random : &random_,
                               .file_system = &disk,
                               .logger = &logger_,
                               .replay_workers = 1,
                               .dialer = dialer});
    EXPECT_TRUE(opened) << opened.error().message;
    store_ = std::move(opened).value();
    executor_ = std::make_unique<Executor>(store_->execution());
    client_ = std::make_unique<ParkingClient>(*executor_);
  }

  std::string Run(std::string_view line) {
    commands::Session& session = client_->session;
    std::optional<std::string> reply;
    EXPECT_TRUE(Eventually(
        [&] {
          if (Executor::WantsLoads(session)) executor_->StartLoads(session);
          if (session.loads == nullptr || session.loads->Ready()) reply = client_->Try(line);
          return reply.has_value();
        },
        60))
        << line;
    if (session.loads != nullptr) executor_->ReleaseLoads(session);
    return reply.value_or("no reply");
  }
  bool IsLoading() { return Run("DBSIZE").starts_with("LOADING"); }
  Store& store() { return *store_; }
  const RecordingLogger& logger() const { return logger_; }
  bool AwaitLine(std::string_view part) {
    return Eventually([&] { return logger_.Has(part); });
  }

 private:
  config::Config config_;
  SystemClock clock_;
  SystemRandom random_;
  RecordingLogger logger_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<ParkingClient> client_;
};

}  // namespace holdfast::engine_test
