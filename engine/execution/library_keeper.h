// Keeps the store's function libraries. The set is read and changed under the script lock
// (ScriptScheduler), as a command of Locking::kScript does. Each library is immutable, so it may
// still be read afterwards. The Execution owns this class. Any thread may call it, except where
// noted.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/functions.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class ScriptScheduler;

class LibraryKeeper final : public commands::Functions {
 public:
  LibraryKeeper(Core& core, ScriptScheduler& scheduler);
  LibraryKeeper(const LibraryKeeper&) = delete;
  LibraryKeeper& operator=(const LibraryKeeper&) = delete;

  commands::FunctionCounts Counts() const override;

  // ---- by who has the turn
  commands::FunctionLibraries List() const override;
  std::expected<std::string, std::string> Load(std::string_view code, bool replace,
                                               Patience patience) override;
  std::expected<void, std::string> Restore(std::span<const std::string> codes, Policy policy,
                                           Patience patience) override;
  bool Delete(std::string_view library) override;
  void Flush() override;
  // Of the newest change. Who has seen the libraries depends on it.
  uint64_t log_position() const { return log_position_; }
  void set_log_position(uint64_t position) { log_position_ = position; }

  // What a snapshot keeps of them: their code. Under the gate of its cut (Keyspace::LockWhole).
  std::vector<std::shared_ptr<const std::string>> Codes() const;
  // While the store opens: those of a checkpoint.
  Status TakeOver(std::span<const std::string> codes);

 private:
  void Recount();

  Core& core_;
  ScriptScheduler& scheduler_;
  uint64_t log_position_ = 0;
  mutable std::mutex mutex_;  // guards the next
  commands::FunctionCounts counts_;
};

}  // namespace holdfast
