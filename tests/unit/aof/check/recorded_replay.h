// A replay without a store, for the tests of aof-check on a simulated disk. It records which
// checkpoint and which commands an export has chosen, and its result has no keys.
//
// One thread owns and uses it. Its errors are those of the file system.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/check/log_replay.h"
#include "aof/format/manifest.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/log_text.h"

namespace holdfast::aof {

class RecordedReplay final : public LogReplay {
 public:
  explicit RecordedReplay(sim::SimulatedFileSystem& disk) : disk_(disk) {}

  void Select(const KeySelection& /*selection*/) override {}
  void Begin(const std::string& /*prefix*/, const std::string& checkpoint) override {
    recorded_ = checkpoint.substr(checkpoint.rfind('/') + 1);
  }
  Status Add(const LogBatch& batch, const std::string& /*file*/) override {
    for (const LogGroup& group : batch.groups) recorded_ += "|" + GroupText(batch, group);
    return {};
  }
  bool NeedsRestart() const override { return false; }
  Result<std::string> Finish() override { return "result"; }
  void Discard() override {}
  Status ReadOwnKeys(const std::string& /*checkpoint*/, const KeySelection& /*selection*/,
                     CheckpointVisitor& /*visitor*/,
                     const CheckpointSource::Progress& /*progress*/) override {
    return {};
  }
  Result<std::vector<std::string>> ReadLibraries(const std::string& /*checkpoint*/) override {
    return {};
  }
  Status CopyCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                        const CheckpointSource::Progress& /*progress*/) override {
    for (const std::string& name : HF_TRY(files.List(from)))
      disk_.SetContents(JoinPath(to, name), disk_.Contents(JoinPath(from, name)).value_or(""));
    return {};
  }
  Status BorrowCheckpoint(FileSystem& files, const std::string& from, const std::string& to,
                          const CheckpointSource::Progress& progress) override {
    return CopyCheckpoint(files, from, to, progress);
  }

  // The checkpoint's name, and then each group after a "|".
  const std::string& recorded() const { return recorded_; }

 private:
  sim::SimulatedFileSystem& disk_;
  std::string recorded_;
};

// An export needs an opener even if its source has no checkpoint.
inline Result<std::unique_ptr<CheckpointSource>> OpenNoCheckpoint(FileSystem& /*files*/,
                                                                  const std::string& path) {
  return MakeError(ErrorCode::kNotFound, path);
}

}  // namespace holdfast::aof
