// Tells aof-check whether a start would refuse a logged command. It runs the command as replay
// does, on a scratch store in memory that is emptied whenever it grows. That store need not hold
// the data, because a failure that depends on the data stops no start
// (engine/persistence/replay/replay_failures.h).
//
// One thread owns it. The store is created on first use and touches no file.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "aof/read/log_reader.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class CommandTrial {
 public:
  explicit CommandTrial(FileSystem& files);
  ~CommandTrial();
  CommandTrial(const CommandTrial&) = delete;
  CommandTrial& operator=(const CommandTrial&) = delete;

  // The function must not outlive this object.
  aof::CommandScreen Screen();

 private:
  struct Scratch;
  Result<std::string> Refusal(std::span<const std::string_view> args);
  Status Open();
  Status Run(std::initializer_list<std::string_view> args);
  Status EmptyIfLarge(std::span<const std::string_view> args);

  FileSystem& files_;
  std::unique_ptr<Scratch> scratch_;
  uint64_t written_bytes_ = 0;  // since the store was last emptied
};

}  // namespace holdfast
