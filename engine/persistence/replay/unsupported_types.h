// Carries out `skip-unsupported-types` for the commands of an AOF or of a replication stream. The
// reader of RDB files leaves out such keys by itself.
//
// A skipped key simply does not exist here, so nothing has to be remembered across a restart. Most
// commands then do the right thing. The exceptions are those that put such a value in the place of
// another key, which has to be deleted instead.
//
// Any thread may call the functions, and one thread uses a SkippedCommands. Nothing here fails.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "aof/read/log_batch.h"

namespace holdfast {

// Whether the command only writes keys of a type that Holdfast lacks. A RESTORE of such a value
// counts too. Other unknown commands do not, because they might change any key.
bool WritesUnsupportedType(std::span<const std::string_view> args);

struct OverwrittenKey {
  uint32_t database = 0;
  std::string_view name;
};

// Returns the key whose former value is gone if this RENAME, RENAMENX, COPY or RESTORE has taken
// effect. Redis logs and replicates only commands that have.
std::optional<OverwrittenKey> KeyOverwrittenBy(uint32_t database,
                                               std::span<const std::string_view> args);

// Counts the commands that are left out, and reports the first keys that they name.
class SkippedCommands {
 public:
  using Report = std::function<void(const std::string& warning)>;

  explicit SkippedCommands(Report report) : report_(std::move(report)) {}

  void Note(uint32_t database, std::span<const std::string_view> args);
  // Removes those commands from a batch that Redis has written. Nobody sees the results of a
  // replay, so each command that overwrites a key gets a DEL of that key before it.
  void Filter(aof::LogBatch& batch);
  // It reports nothing if no command has been left out since the last time.
  void ReportTotal();

 private:
  const Report report_;
  std::set<std::string> listed_;
  uint64_t commands_ = 0;
  uint64_t reported_commands_ = 0;
};

}  // namespace holdfast
