// Replays a log that aof-check reads into a ScratchStore, which is opened for the first command.
//
// One thread owns and uses it. aof/check/log_replay.h describes the calls and their errors.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "aof/check/log_replay.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

namespace snapshot {
class OpenTableLinks;
}
class LogFilter;
class ScratchStore;

class ScratchReplay final : public aof::LogReplay {
 public:
  // `in_place` is the option of the ScratchStore.
  ScratchReplay(FileSystem& files, bool in_place);
  ~ScratchReplay() override;
  ScratchReplay(const ScratchReplay&) = delete;
  ScratchReplay& operator=(const ScratchReplay&) = delete;

  void Select(const aof::KeySelection& selection) override;
  void Begin(const std::string& prefix, const std::string& checkpoint) override;
  Status Add(const aof::LogBatch& batch, const std::string& file) override;
  bool NeedsRestart() const override { return needs_restart_; }
  Result<std::string> Finish() override;
  void Discard() override;
  Status ReadOwnKeys(const std::string& checkpoint, const aof::KeySelection& selection,
                     aof::CheckpointVisitor& visitor,
                     const aof::CheckpointSource::Progress& progress) override;
  Result<std::vector<std::string>> ReadLibraries(const std::string& checkpoint) override;
  Status CopyCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                        const aof::CheckpointSource::Progress& progress) override;
  Status BorrowCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                          const aof::CheckpointSource::Progress& progress) override;

  const std::string& checkpoint() const { return checkpoint_; }
  // It is null as long as no command has been replayed.
  ScratchStore* store() { return store_.get(); }

 private:
  Status OpenStore();

  FileSystem& files_;
  const bool in_place_;
  std::string prefix_;
  std::string checkpoint_;
  // A log does not say how many databases its server had, so the number grows with each restart.
  int64_t databases_ = 16;
  bool needs_restart_ = false;
  std::unique_ptr<LogFilter> filter_;  // It is null unless keys are selected.
  std::unique_ptr<snapshot::OpenTableLinks> borrowed_tables_;
  std::unique_ptr<ScratchStore> store_;
};

}  // namespace holdfast
