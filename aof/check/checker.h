// aof-check without its main: verifies a log file, a manifest, a checkpoint or a data directory,
// cuts it back, exports it. Everything it says goes through a console, everything it touches
// through a file system, so that tests and a fuzzer run the whole tool. One thread; bounded memory;
// no input, file or argument makes it crash.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/check/checkpoint_repair.h"
#include "aof/check/checkpoint_source.h"
#include "aof/check/key_selection.h"
#include "aof/check/log_replay.h"
#include "aof/check/node_source.h"
#include "aof/check/rdb_export.h"
#include "aof/check/sync_tracker.h"
#include "aof/check/timeline.h"
#include "aof/read/log_reader.h"
#include "aof/read/preamble.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

class RestoreWorkspace;

struct CheckOptions {
  bool help = false;
  bool fix = false;
  bool yes = false;
  std::optional<int64_t> truncate_to_timestamp;  // unix seconds, as redis-check-aof
  int64_t last_millisecond = 999;  // This is the last millisecond of that second that is kept.
  bool at = false;                 // The time was given with --at, which never changes the source.
  std::optional<uint64_t> frame;   // The time is that of this frame, which is the last to keep.
  bool history = false;
  std::vector<std::string> patterns;  // If there are any, only the keys that match are exported.
  std::optional<int64_t> match_database;
  bool keep_expired = false;  // The keys that have expired since are exported without their TTL.
  std::string export_path;
  bool export_directory = false;        // The export is a data directory instead of commands.
  bool export_rdb = false;              // The export is an RDB file instead of commands.
  bool valkey_format = false;           // of that file, if hash fields expire
  bool skip_damaged = false;            // The export may leave damaged keys out.
  std::optional<int64_t> databases;     // This is the server's parameter of that name.
  bool skip_unsupported_types = false;  // So is this.
  bool stats = false;
  bool json = false;
  std::string path;

  KeySelection selection(UnixMs now_ms) const {
    return {patterns.empty() ? std::vector<std::string>{"*"} : patterns, match_database, now_ms};
  }
  // Such a restore verifies only what it reads, unless it meets damage.
  bool verifies_selection() const { return !patterns.empty() && !stats; }
  bool exports() const { return !export_path.empty(); }
  // These exports work on pinned files, and verify only the files that they need.
  bool restores() const { return at || (exports() && !export_rdb); }
  // Together with an export, --truncate-to-timestamp shortens the export instead of the files.
  bool changes_files() const { return fix || (truncate_to_timestamp && !exports()); }
  // A repair or an export is the next step already, so only a plain check begins with advice.
  bool prints_verdict() const { return !json && !changes_files() && !exports(); }
  std::optional<UnixMs> until_ms() const {
    if (!truncate_to_timestamp) return std::nullopt;
    return *truncate_to_timestamp * 1000 + last_millisecond;
  }
  std::optional<HistoryRequest> request() const {
    return until_ms().transform([this](UnixMs unix_ms) { return HistoryRequest{unix_ms, frame}; });
  }
};

// Without the program's name. kInvalidArgument says what is wrong.
Result<CheckOptions> ParseCheckArguments(std::span<const std::string_view> args);
// The help text.
std::string_view CheckUsage();

class CheckConsole {
 public:
  virtual ~CheckConsole() = default;
  virtual void Print(std::string_view line) = 0;       // a line of the result
  virtual void PrintError(std::string_view line) = 0;  // why there is none
  // A step that may take long begins. It lasts until the next one, or until a line is printed.
  virtual void BeginStep(std::string_view /*name*/) {}
  // If the step repeats its work, such as for another checkpoint, the amounts begin anew.
  virtual void Progress(uint64_t done_bytes, uint64_t all_bytes) = 0;
  virtual bool Confirm(const std::string& question) = 0;

  // Returns a function that calls Progress.
  CheckpointSource::Progress ProgressCallback() {
    return [this](uint64_t done_bytes, uint64_t all_bytes) {
      Progress(done_bytes, all_bytes);
      return Status();
    };
  }
};

// Exit codes.
inline constexpr int kCheckSound = 0;
inline constexpr int kCheckDamaged = 1;  // torn or damaged, and not fixed
inline constexpr int kCheckFailed = 2;   // usage or I/O error, a format that is not known

// What the check needs from the layers that know stores and clusters.
struct StoreTools {
  RdbExport* rdb_export = nullptr;                // Without it, the option --export-rdb is refused.
  SyncTracker* sync_tracker = nullptr;            // Without it, every data set counts as whole.
  NodeOpener open_node = {};                      // Without it, the directory of a node is refused.
  CheckpointRepair* checkpoint_repair = nullptr;  // Without it, no checkpoint is repaired.
  LogReplay* replay = nullptr;                    // Without it, --restore and --export fail.
  // It removes the commands that the server would skip, before a batch is exported.
  std::function<void(LogBatch&)> skip_commands = {};
};

// All parts of the check that come from other layers.
struct CheckTools {
  const PreambleOpener& preambles;
  const CheckpointOpener& checkpoints;
  const CommandScreen& screen;
  const StoreTools& store;
  RestoreWorkspace* workspace = nullptr;  // Only a restore has one.
};

// The whole program: parses, checks, prints. Without `preambles` RDB files are refused, without
// `checkpoints` those. Without `screen` every command counts as supported.
int RunAofCheck(FileSystem& fs, std::span<const std::string_view> args, CheckConsole& console,
                const PreambleOpener& preambles = {}, const CheckpointOpener& checkpoints = {},
                const CommandScreen& screen = {}, const StoreTools& store_tools = {});

}  // namespace holdfast::aof
