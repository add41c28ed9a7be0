// A temporary store with a cold tier, which computes the data set of a checkpoint and the log after
// it in bounded memory. Its directory is removed when it is destroyed.
//
// One thread owns and uses it. After an error it can only be destroyed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "aof/format/manifest.h"
#include "aof/read/log_batch.h"
#include "engine/config/config.h"
#include "engine/persistence/key_rebuild.h"
#include "engine/system_clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class BulkLoad;
class ReplayAhead;
class Replayer;
class ReplayFailures;
class Store;

class ScratchStore final : public ReplayTarget {
 public:
  struct Options {
    std::string directory_prefix;  // A random suffix completes the path.
    std::string checkpoint;        // If it is empty, the store starts without keys.
    int64_t databases = 0;
    // The checkpoint is linked without being verified, and may have damaged tables and keys.
    bool in_place = false;
    uint64_t memory_bytes = uint64_t{64} << 20;
    // Large collections load faster with this, but are complete only after SaveAs.
    bool bulk_load = false;
    // The order of the keys depends on it. If it is empty, it is the checkpoint's or a random one.
    std::optional<aof::HashKey> hash_key = {};
  };
  static Result<std::unique_ptr<ScratchStore>> Open(FileSystem& files, const Options& options);
  ~ScratchStore() override;
  ScratchStore(const ScratchStore&) = delete;
  ScratchStore& operator=(const ScratchStore&) = delete;

  // Applies the commands as a start would. `file` is only for messages.
  Status Replay(const aof::LogBatch& batch, const std::string& file) override;
  // After Replay has failed for lack of databases, this is a lower bound of the number needed.
  std::optional<int64_t> needed_databases() const { return needed_databases_; }
  // Ends the replay, and moves a checkpoint of the result to `path` on the same file system. The
  // store can then only be destroyed.
  Status SaveAs(FileSystem& files, const std::string& path);
  // Ends the replay and takes a snapshot.
  Result<snapshot::LiveTier*> Finish() override;
  keyspace::SpaceId SpaceOf(int database) override;
  // Ends the replay, and returns the store, which can then run commands.
  Store& EndReplay();

 private:
  class LastWarning;

  ScratchStore();
  Status Save();
  Status Configure(const Options& options);
  void BeginBulkLoad();
  void LoadColdKeysOf(const aof::LogBatch& batch);
  Status ReplayCommand(const aof::LogBatch& batch, const aof::LogGroup& group,
                       const aof::LogCommand& logged, const std::string& file);

  std::string directory_;
  config::Config config_;
  SystemClock clock_;
  SystemRandom random_;
  const std::unique_ptr<LastWarning> warning_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<ReplayFailures> failures_;
  std::unique_ptr<Replayer> replayer_;
  std::unique_ptr<ReplayAhead> ahead_;
  std::unique_ptr<BulkLoad> bulk_;
  std::optional<int64_t> needed_databases_;
};

}  // namespace holdfast
