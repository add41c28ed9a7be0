// Removes the commands from a log that cannot affect the selected keys, so that a restore of a few
// keys does not pay for all writes since the checkpoint.
//
// A command such as RENAME makes a selected key depend on another key. If a command on that key has
// been removed before, the result would be wrong. The filter then *tracks* that key too, and the
// log has to be replayed again. After a few such passes, it removes nothing. It ignores databases,
// so MOVE and SWAPDB need no care.
//
// One thread owns and uses it. It cannot fail, and it keeps the commands that it does not know.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/check/key_selection.h"
#include "aof/read/log_batch.h"
#include "engine/commands/spec/command_table.h"

namespace holdfast {

class LogFilter {
 public:
  explicit LogFilter(aof::KeySelection selection);

  // Begins a pass over the log.
  void Restart();
  // The result refers to the bytes of `batch`, and is valid until the next call.
  const aof::LogBatch& Apply(const aof::LogBatch& batch);
  // Returns whether this pass has removed a command that turned out to be needed. The caller still
  // finishes the pass, so that the filter learns of all such keys.
  bool needs_another_pass() const { return needs_another_pass_; }

 private:
  using Args = std::span<const std::string_view>;

  // These three append the arguments of the command that is to be replayed, if there is one.
  void AddCommand(Args args);
  void AddTrackedPart(Args args, size_t arguments_per_key);
  void AddIfTracked(const commands::CommandEntry& entry, Args args);

  bool IsTracked(std::string_view name) const;
  void Track(std::string_view name);
  void NoteRemoved(std::string_view name);
  bool MayBeOutdated(std::string_view name) const;

  const aof::KeySelection selection_;
  const commands::CommandTable table_;
  std::set<std::string, std::less<>> dependencies_;  // They are tracked besides the selected keys.
  uint64_t dependency_bytes_ = 0;
  int failed_passes_ = 0;
  bool tracks_all_ = false;

  // These members describe the current pass.
  bool needs_another_pass_ = false;
  // It has a bit for the hash of each key of a removed command, and is empty until the first one.
  std::vector<bool> outdated_;
  std::vector<commands::KeyPosition> keys_;
  aof::LogBatch kept_;
};

}  // namespace holdfast
