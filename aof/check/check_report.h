// What aof-check counts while it reads, and how it says what it found: lines for a person, or one
// JSON object. Owned by the checker, one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/check/checkpoint_check.h"
#include "aof/check/cut_cost.h"
#include "aof/check/start_forecast.h"
#include "aof/read/log_reader.h"
#include "engine/support/printable.h"

namespace holdfast::aof {

// What was found in the files of a log.
struct LogSummary {
  std::vector<LogSource> sources = {};
  std::vector<LogSourceState> states = {};
  LogVerdict verdict = {};
  uint64_t next_frame = 1;
  bool of_node = false;  // The files belong to a cluster node, so --fix does not apply to them.
  bool follows_damage = false;  // The checkpoint before the log needs a salvage.
  // The time is that of --at. Scripts may read the offset that --truncate-to-timestamp prints.
  bool has_at_option = false;
};

LogSummary SummaryOf(const LogReader& reader);

// Returns any bytes as a quoted JSON string.
std::string JsonString(std::string_view text);

class CheckReport {
 public:
  explicit CheckReport(bool per_command) : per_command_(per_command) {}

  // `holds_keys`: the batch is of a data set as of a cut, as in a base: each SET is a key, and the
  // commands in a row that fill one collection are one.
  void Count(const LogBatch& batch, bool holds_keys);
  void EndOfBatches() { CountFilled(); }
  // `checkpoints`, oldest first; `rows` is what the newest sound one holds.
  void AddCheckpoints(std::vector<CheckedCheckpoint> checkpoints, RowStatistics rows);

  // Each text names a damaged file that only earlier times need.
  void AddHistoryDamage(std::vector<std::string> damage) { history_damage_ = std::move(damage); }

  void NoteDatabase(uint32_t database) {
    highest_database_ = std::max(highest_database_, database);
  }
  // Returns the least value of the parameter `databases` that loads what was counted.
  int64_t needed_databases() const { return int64_t{highest_database_} + 1; }

  // Sums up the findings and names the next step, which is `repair` if there is damage.
  std::string VerdictLine(const LogSummary& log, int64_t databases, std::string_view repair,
                          const std::optional<CutCost>& torn_end = std::nullopt) const;
  // The verdict, and what was counted if `stats`.
  std::vector<std::string> Lines(const LogSummary& log, bool stats) const;
  struct LostKeys {
    uint64_t count = 0;
    std::vector<std::string> first;
    std::string file;  // It lists all of them, and is empty if it was not written.
  };
  struct Outcome {
    std::string path;
    bool fixed = false;
    std::vector<std::string> side_files;
    int exit_code = 0;
    std::optional<CutCost> cut = std::nullopt;  // This is set if a cut was made or offered.
    bool damaged = false;  // The data set is damaged, although its log may be sound.
    std::optional<LostKeys> lost = std::nullopt;  // This is set if a salvage was made or offered.
    std::optional<StartForecast> start = std::nullopt;
  };
  std::string Json(const LogSummary& log, bool stats, const Outcome& outcome) const;
  static std::string JsonError(const std::string& path, std::string_view message, int exit_code);

 private:
  bool CountKey(std::string_view name, uint32_t database, std::span<const std::string_view> args);
  void CountFilled();
  std::vector<std::string> CheckpointLines(bool of_node) const;
  std::vector<std::string> KeyLines() const;
  std::string CheckpointJson() const;
  std::string KeyJson() const;
  static std::string OutcomeJson(const Outcome& outcome);
  static std::string FileLine(const LogSource& source, const LogSourceState& state);
  std::vector<std::pair<std::string, uint64_t>> ByCount() const;

  const bool per_command_;
  uint64_t groups_ = 0;
  uint64_t commands_ = 0;
  uint32_t highest_database_ = 0;
  UnixMs oldest_ms_ = 0;
  UnixMs newest_ms_ = 0;
  std::map<std::string, uint64_t, std::less<>> names_;  // at most kMaxNames
  uint64_t other_names_ = 0;
  std::vector<CheckedCheckpoint> checkpoints_;
  std::vector<std::string> history_damage_;
  // The collection that the last commands filled; no type: none.
  struct Filled {
    uint32_t database = 0;
    std::string key;
    std::string_view type;
    std::optional<UnixMs> expiry_ms = std::nullopt;
    uint64_t bytes = 0;
  };
  Filled filled_;
  RowStatistics rows_;   // of the newest sound checkpoint, or of the base
  BiggestKeys written_;  // by the log since
};

}  // namespace holdfast::aof
