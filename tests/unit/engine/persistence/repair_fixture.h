// Helpers for the tests of failed starts and of repairs. They write logs as Redis does, and run
// aof-check with the same components as its program. One thread uses them.
#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "aof/check/checker.h"
#include "engine/scratch/command_trial.h"
#include "snapshot/rdb/rdb_preamble.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {

inline std::string PlainCommand(const Command& words) {
  std::string text = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) text += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return text;
}

inline std::string PlainLog(std::initializer_list<std::string_view> lines) {
  std::string log;
  for (const std::string_view line : lines) log += PlainCommand(Split(line));
  return log;
}

using FileContents = std::map<std::string, std::string>;

// All files but the lock.
inline FileContents ContentsOf(const sim::SimulatedFileSystem& disk) {
  FileContents files;
  for (const std::string& path : disk.Paths()) {
    if (!path.ends_with(".lock")) files[path] = disk.Contents(path).value_or("");
  }
  return files;
}

inline void PutFiles(sim::SimulatedFileSystem& disk, const FileContents& files) {
  for (const auto& [path, contents] : files) disk.SetContents(path, contents);
}

// The reply of a store that is opened for this command, or "refused: " and the reason.
inline std::string AfterStart(FileSystem& disk, std::string_view line,
                              const Settings& settings = {}) {
  const auto db = Db::Open(OptionsOn(disk, settings));
  return db ? Execute(*(*db)->NewSession(), line) : "refused: " + db.error().message;
}

class CheckerRun final : public aof::CheckConsole {
 public:
  CheckerRun(FileSystem& disk, std::initializer_list<std::string_view> args) {
    CommandTrial trial(disk);
    code = aof::RunAofCheck(disk, {args.begin(), args.size()}, *this, snapshot::RdbPreambles(), {},
                            trial.Screen());
  }
  void Print(std::string_view line) override { (said += line) += '\n'; }
  void PrintError(std::string_view line) override { Print(line); }
  void Progress(uint64_t, uint64_t) override {}
  bool Confirm(const std::string&) override { return false; }

  std::string said;
  int code = -1;
};

}  // namespace holdfast::engine_test
