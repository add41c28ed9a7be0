#include "aof/check/check_report.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

// A log of damage or malice may hold any number of names.
constexpr size_t kMaxNames = 512;
constexpr size_t kMaxNameBytes = 64;

// What a data set as of a cut makes its collections with, and of which type these are.
constexpr std::pair<std::string_view, std::string_view> kFilling[] = {
    {"HSET", "hash"}, {"RPUSH", "list"}, {"SADD", "set"}, {"ZADD", "zset"}, {"XADD", "stream"}};
// All commands with such a prefix add to a value of the type.
constexpr std::pair<std::string_view, std::string_view> kFillingPrefixes[] = {
    {"JSON.", "ReJSON-RL"}, {"BF.", "MBbloom--"}};
// After its first XADD, a stream gets its groups and counters from these.
constexpr std::string_view kCompletingStream[] = {"XACK",   "XCLAIM", "XDEL",
                                                  "XGROUP", "XSETID", "XTRIM"};

// Returns an empty text if the command fills no collection.
std::string_view TypeFilledByCommand(std::string_view name) {
  for (const auto& [command, type] : kFilling) {
    if (name == command) return type;
  }
  for (const auto& [prefix, type] : kFillingPrefixes) {
    if (name.starts_with(prefix)) return type;
  }
  return {};
}

// Returns the highest database that a command names in its arguments.
uint32_t DatabaseInArguments(std::span<const std::string_view> args) {
  int64_t highest = 0;
  const auto take = [&highest](std::string_view text) {
    highest = std::max(highest, ParseInteger(text).value_or(0));
  };
  if (args.size() == 3 && EqualIgnoringCase(args[0], "swapdb")) {
    take(args[1]);
    take(args[2]);
  } else if (args.size() == 3 && EqualIgnoringCase(args[0], "move")) {
    take(args[2]);
  } else if (args.size() > 4 && EqualIgnoringCase(args[0], "copy")) {
    for (size_t i = 3; i + 1 < args.size(); ++i) {
      if (EqualIgnoringCase(args[i], "db")) take(args[i + 1]);
    }
  }
  return static_cast<uint32_t>(std::min<int64_t>(highest, INT32_MAX));
}

std::string_view KindName(LogVerdict::Kind kind) {
  switch (kind) {
    case LogVerdict::Kind::kSound:
      return "sound";
    case LogVerdict::Kind::kTorn:
      return "torn";
    case LogVerdict::Kind::kDamage:
      return "damaged";
    case LogVerdict::Kind::kReachedTime:
      return "later";
  }
  return "";
}

std::string CountedNoun(uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

bool IsSingleRdbFile(const LogSummary& log) {
  if (log.states.size() != 1) return false;
  const LogSourceState& file = log.states.front();
  return !file.preamble.empty() && !file.plain_commands && file.frames == 0;
}

// Says in plain words what a store would load. It says nothing if there is no usable checkpoint.
std::optional<std::string> ContentsLine(const LogSummary& log,
                                        const std::vector<CheckedCheckpoint>& checkpoints,
                                        uint64_t commands) {
  if (checkpoints.empty() && IsSingleRdbFile(log)) return "the data is a snapshot in an RDB file";
  if (checkpoints.empty()) return "the data is a log of " + CountedNoun(commands, "command");
  const auto loaded = std::ranges::find_if(checkpoints, [](const CheckedCheckpoint& checkpoint) {
    return !checkpoint.older && checkpoint.damage.empty();
  });
  if (loaded == checkpoints.end()) return std::nullopt;
  return fmt::format("the data is a snapshot of {}, with {} logged after it",
                     CountedNoun(loaded->keys, "key"),
                     commands == 0 ? "no commands" : CountedNoun(commands, "command"));
}

}  // namespace

std::string JsonString(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      (out += '\\') += c;
    } else if (byte < 0x20 || byte >= 0x7f) {
      out += fmt::format("\\u{:04x}", byte);
    } else {
      out += c;
    }
  }
  return out += '"';
}

LogSummary SummaryOf(const LogReader& reader) {
  return {reader.sources(), reader.states(), reader.verdict(), reader.next_frame()};
}

void CheckReport::Count(const LogBatch& batch, bool holds_keys) {
  groups_ += batch.groups.size();
  commands_ += batch.commands.size();
  for (const LogFrame& frame : batch.frames) {
    if (frame.unix_ms == 0 || frame.offset == LogFrame::kNotInFile) continue;
    oldest_ms_ = oldest_ms_ == 0 ? frame.unix_ms : std::min(oldest_ms_, frame.unix_ms);
    newest_ms_ = std::max(newest_ms_, frame.unix_ms);
  }
  for (const LogCommand& command : batch.commands)
    NoteDatabase(std::max(command.database, DatabaseInArguments(batch.Args(command))));
  if (!per_command_) return;
  std::string name;
  for (const LogCommand& command : batch.commands) {
    const std::span<const std::string_view> args = batch.Args(command);
    name = args[0].substr(0, kMaxNameBytes);
    for (char& c : name) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    if (holds_keys && args.size() > 2 && CountKey(name, command.database, args)) {
      // It is no write since.
    } else if (args.size() > 1) {
      uint64_t bytes = 0;
      for (const std::string_view arg : args.subspan(1)) bytes += arg.size();
      written_.Add(bytes, command.database, args[1], name);
    }
    if (const auto found = names_.find(name); found != names_.end()) {
      ++found->second;
    } else if (names_.size() < kMaxNames) {
      names_.emplace(name, 1);
    } else {
      ++other_names_;
    }
  }
}

// Counts SET key value [PXAT ms], the RESTORE of a stream, and the commands that fill a collection
// and give it its expiry. Returns false for any other command.
bool CheckReport::CountKey(std::string_view name, uint32_t database,
                           std::span<const std::string_view> args) {
  const bool same = filled_.database == database && filled_.key == args[name == "XGROUP" ? 2 : 1];
  if (std::ranges::find(kCompletingStream, name) != std::end(kCompletingStream))
    return same && filled_.type == "stream";
  // Only the reader of RDB files puts RESTORE into a data set, and only for a small stream.
  if (name == "RESTORE" && args.size() > 3) {
    CountFilled();
    filled_ = {.database = database,
               .key = std::string(args[1]),
               .type = "stream",
               .expiry_ms = args[2] == "0" ? std::nullopt : ParseInteger(args[2]),
               .bytes = args[3].size()};
    return true;
  }
  if (name == "PEXPIREAT" && same && !filled_.type.empty()) {
    filled_.expiry_ms = ParseInteger(args[2]);
    return true;
  }
  if (const std::string_view type = TypeFilledByCommand(name); !type.empty()) {
    if (!same || filled_.type != type) {
      CountFilled();
      filled_ = {.database = database, .key = std::string(args[1]), .type = type};
    }
    for (const std::string_view arg : args.subspan(2)) filled_.bytes += arg.size();
    return true;
  }
  if (name != "SET") return false;
  const Status counted =
      rows_.Row({.database = database,
                 .key = args[1],
                 .type = "string",
                 .expiry_ms = args.size() > 4 ? ParseInteger(args[4]) : std::nullopt,
                 .size = args[2].size(),
                 .payload_bytes = args[2].size()});
  HF_CHECK(counted.has_value());
  return true;
}

void CheckReport::CountFilled() {
  if (filled_.type.empty()) return;
  const Status counted = rows_.Row({.database = filled_.database,
                                    .key = filled_.key,
                                    .type = filled_.type,
                                    .expiry_ms = filled_.expiry_ms,
                                    .size = 0,
                                    .payload_bytes = filled_.bytes});
  HF_CHECK(counted.has_value());
  filled_ = {};
}

std::vector<std::pair<std::string, uint64_t>> CheckReport::ByCount() const {
  std::vector<std::pair<std::string, uint64_t>> list(names_.begin(), names_.end());
  std::ranges::sort(list, [](const auto& a, const auto& b) {
    return a.second != b.second ? a.second > b.second : a.first < b.first;
  });
  if (other_names_ > 0) list.emplace_back("(others)", other_names_);
  return list;
}

std::string CheckReport::FileLine(const LogSource& source, const LogSourceState& state) {
  const std::string path = Printable(source.path);
  if (!state.present) return fmt::format("{}: not read", path);
  return fmt::format("{}: {} of {} bytes, {} frames, {} groups, {} commands{}{}{}", path, state.end,
                     state.size, state.frames, state.groups, state.commands,
                     source.base ? ", base" : "", source.listed ? "" : ", not in the manifest",
                     !state.preamble.empty() ? ", " + Printable(state.preamble)
                     : state.framed          ? ""
                                             : ", without checksums");
}

void CheckReport::AddCheckpoints(std::vector<CheckedCheckpoint> checkpoints, RowStatistics rows) {
  HF_CHECK(checkpoints_.empty() && !checkpoints.empty());
  checkpoints_ = std::move(checkpoints);
  rows_ = std::move(rows);
  if (!rows_.keys_by_database().empty()) NoteDatabase(rows_.keys_by_database().rbegin()->first);
  for (const CheckedCheckpoint& checkpoint : checkpoints_) {
    if (checkpoint.blocks_skipped) NoteDatabase(checkpoint.highest_database);
  }
}

std::vector<std::string> CheckReport::CheckpointLines(bool of_node) const {
  const std::string_view not_needed =
      of_node ? "; the node does not need it to start, and later snapshots replace it"
              : "; the current data set does not need it (--fix removes it)";
  std::vector<std::string> lines;
  for (const CheckedCheckpoint& checkpoint : checkpoints_) {
    if (!checkpoint.damage.empty()) {
      lines.push_back(Printable(checkpoint.damage));
      if (!of_node && checkpoint.restorable) {
        lines.back() += " (--fix restores it)";
      } else if (checkpoint.older) {
        lines.back() += not_needed;
      }
      continue;
    }
    const std::string path = Printable(checkpoint.path);
    lines.push_back(
        fmt::format("{}: {} checkpoint, {} keys{}, taken after frame {} at unix time {}.{:03} ({})",
                    path, checkpoint.blocks_skipped ? "partly verified" : "sound", checkpoint.keys,
                    checkpoint.hot_keys ? fmt::format(", {} hot", *checkpoint.hot_keys) : "",
                    checkpoint.cut_frame, checkpoint.cut_ms / 1000, checkpoint.cut_ms % 1000,
                    UtcText(checkpoint.cut_ms)));
    if (checkpoint.has_damaged_keys)
      lines.push_back(fmt::format("{}: some keys were damaged when it was taken", path));
    if (!checkpoint.damaged_hint.empty()) {
      lines.push_back(
          fmt::format("{}: {}; no data is lost, but the next start will be slow to warm up", path,
                      Printable(checkpoint.damaged_hint)));
    }
    if (!checkpoint.damaged_copy.empty()) {
      lines.push_back(
          fmt::format("{}: {}; no data is lost, because the other copy is sound, and the next "
                      "snapshot has both again",
                      path, Printable(checkpoint.damaged_copy)));
    }
    if (!checkpoint.damaged_log.empty()) {
      lines.push_back(fmt::format("{}: in the log that follows this checkpoint: {}{}", path,
                                  Printable(checkpoint.damaged_log), not_needed));
    }
  }
  return lines;
}

std::vector<std::string> CheckReport::KeyLines() const {
  std::vector<std::string> lines;
  const auto add_biggest = [&](const std::vector<BiggestKeys::Key>& keys) {
    for (const BiggestKeys::Key& key : keys) {
      lines.push_back(fmt::format("{:>12}  bytes: {} {} in database {}", key.bytes,
                                  Printable(key.type), Printable(key.key), key.database));
    }
  };
  if (!rows_.types().empty())
    lines.emplace_back(checkpoints_.empty() ? "keys in the base file:"
                                            : "keys in the newest sound checkpoint:");
  for (const auto& [database, keys] : rows_.keys_by_database())
    lines.push_back(fmt::format("{:>12}  keys in database {}", keys, database));
  for (const auto& [type, of] : rows_.types()) {
    lines.push_back(fmt::format(
        "{:>12}  {} keys, {} of them with a time to live; {} bytes of keys, {} of values", of.keys,
        Printable(type), of.expiring, of.key_bytes, of.value_bytes));
  }
  add_biggest(rows_.Biggest());
  const std::vector<BiggestKeys::Key> written = written_.Sorted();
  if (!written.empty()) lines.emplace_back("the biggest writes in the log:");
  add_biggest(written);
  return lines;
}

std::string CheckReport::CheckpointJson() const {
  if (checkpoints_.empty()) return "";
  const auto optional = [](std::string_view name, const std::string& text) {
    return text.empty() ? "" : fmt::format(R"(,"{}":{})", name, JsonString(text));
  };
  std::vector<std::string> items;
  for (const CheckedCheckpoint& checkpoint : checkpoints_) {
    std::string item =
        fmt::format(R"("path":{},"id":"{:016x}")", JsonString(checkpoint.path), checkpoint.id);
    if (checkpoint.damage.empty()) {
      item += fmt::format(R"(,"cut_frame":{},"cut_ms":{},"keys":{})", checkpoint.cut_frame,
                          checkpoint.cut_ms, checkpoint.keys);
    }
    if (checkpoint.hot_keys) item += fmt::format(R"(,"hot_keys":{})", *checkpoint.hot_keys);
    if (checkpoint.has_damaged_keys) item += R"(,"damaged_keys":true)";
    if (checkpoint.blocks_skipped) item += R"(,"partly_verified":true)";
    item += optional("damaged_hint", checkpoint.damaged_hint);
    item += optional("damaged_copy", checkpoint.damaged_copy);
    item += optional("damage", checkpoint.damage);
    item += optional("damaged_log", checkpoint.damaged_log);
    items.push_back(fmt::format("{{{}}}", item));
  }
  return fmt::format(R"(,"checkpoints":[{}])", fmt::join(items, ","));
}

std::string CheckReport::KeyJson() const {
  std::vector<std::string> items;
  for (const auto& [database, keys] : rows_.keys_by_database())
    items.push_back(fmt::format(R"("{}":{})", database, keys));
  std::string out = fmt::format(R"(,"databases":{{{}}})", fmt::join(items, ","));
  items.clear();
  for (const auto& [type, of] : rows_.types()) {
    items.push_back(fmt::format(R"({}:{{"keys":{},"expiring":{},"key_bytes":{},"value_bytes":{}}})",
                                JsonString(type), of.keys, of.expiring, of.key_bytes,
                                of.value_bytes));
  }
  out += fmt::format(R"(,"types":{{{}}})", fmt::join(items, ","));
  const auto add_biggest = [&](std::string_view name, std::string_view type_name,
                               const std::vector<BiggestKeys::Key>& keys) {
    items.clear();
    for (const BiggestKeys::Key& key : keys) {
      items.push_back(fmt::format(R"({{"database":{},"key":{},"{}":{},"bytes":{}}})", key.database,
                                  JsonString(key.key), type_name, JsonString(key.type), key.bytes));
    }
    out += fmt::format(R"(,"{}":[{}])", name, fmt::join(items, ","));
  };
  add_biggest("biggest", "type", rows_.Biggest());
  add_biggest("biggest_writes", "command", written_.Sorted());
  return out;
}

std::string CheckReport::VerdictLine(const LogSummary& log, int64_t databases,
                                     std::string_view repair,
                                     const std::optional<CutCost>& torn_end) const {
  HF_CHECK(log.verdict.kind != LogVerdict::Kind::kReachedTime);  // The whole log has been read.
  if (log.verdict.unsupported && !log.follows_damage)
    return "The data needs a feature that aof-check lacks. Load it in the server that wrote it.";
  if (log.follows_damage || log.verdict.kind == LogVerdict::Kind::kDamage)
    return fmt::format("The data is damaged. {}", repair);
  if (!history_damage_.empty() || !std::ranges::all_of(checkpoints_, &CheckedCheckpoint::sound))
    return fmt::format("Some files are damaged, but the current data is complete. {}", repair);
  if (needed_databases() > databases)
    return fmt::format("The data needs {0} databases. Set 'databases' to at least {0}.",
                       needed_databases());
  if (log.verdict.kind == LogVerdict::Kind::kTorn)
    return "The end of the log is incomplete or damaged. Start the server, which cuts it off." +
           (torn_end ? " " + torn_end->Text() : "");
  return "The files are intact. No repair is needed.";
}

std::vector<std::string> CheckReport::Lines(const LogSummary& log, bool stats) const {
  HF_CHECK(log.sources.size() == log.states.size());
  std::vector<std::string> lines = CheckpointLines(log.of_node);
  for (const std::string& damage : history_damage_) {
    lines.push_back(fmt::format("{}; only the restore of some earlier times needs that file",
                                Printable(damage)));
  }
  if (stats) {
    std::ranges::copy(KeyLines(), std::back_inserter(lines));
    for (size_t i = 0; i < log.sources.size(); ++i) {
      lines.push_back(FileLine(log.sources[i], log.states[i]));
    }
    for (const auto& [name, count] : ByCount()) {
      lines.push_back(fmt::format("{:>12}  {}", count, Printable(name)));
    }
    if (newest_ms_ > 0) {
      lines.push_back(fmt::format("written between unix times {}.{:03} and {}.{:03}",
                                  oldest_ms_ / 1000, oldest_ms_ % 1000, newest_ms_ / 1000,
                                  newest_ms_ % 1000));
    }
  }
  for (size_t i = 0; i < log.states.size(); ++i) {
    const LogSourceState& state = log.states[i];
    const bool stopped_here =
        log.verdict.kind != LogVerdict::Kind::kSound && i >= log.verdict.source;
    if (log.of_node || stopped_here || state.end == state.size) continue;
    lines.push_back(
        fmt::format("{}: ends with {} zero bytes of normal preallocated space, which needs no "
                    "repair for Holdfast; redis-server cannot load them (--fix removes them)",
                    Printable(log.sources[i].path), state.size - state.end));
  }
  if (needed_databases() > kDefaultServerDatabases) {
    lines.push_back(fmt::format(
        "database {} is in use: set 'databases' to a higher number than that to load this data",
        highest_database_));
  }
  if (log.sources.empty() && !checkpoints_.empty()) {
    // No log: the checkpoint is all there is.
  } else if (log.verdict.kind == LogVerdict::Kind::kSound) {
    lines.push_back(fmt::format("{}: {} files, {} groups, {} commands, next frame {}",
                                log.follows_damage ? "the log is intact" : "sound",
                                log.sources.size(), groups_, commands_, log.next_frame));
  } else if (log.verdict.kind == LogVerdict::Kind::kReachedTime && log.has_at_option) {
    lines.emplace_back("the writes after the requested time are left out");
  } else {
    lines.push_back(Printable(log.verdict.Text()));
    lines.push_back(fmt::format("{} groups, {} commands before it are good", groups_, commands_));
  }
  const bool loads =
      log.verdict.kind == LogVerdict::Kind::kSound || log.verdict.kind == LogVerdict::Kind::kTorn;
  if (loads && !log.follows_damage && !log.sources.empty()) {
    if (auto line = ContentsLine(log, checkpoints_, commands_)) lines.push_back(*std::move(line));
  }
  return lines;
}

std::string CheckReport::OutcomeJson(const Outcome& outcome) {
  std::string out;
  if (const auto& cut = outcome.cut) {
    out += fmt::format(
        R"(,"cut":{{"commands":{},"exact":{},"bytes":{},"oldest_ms":{},"newest_ms":{}}})",
        cut->commands, cut->exact, cut->bytes, cut->oldest_ms, cut->newest_ms);
  }
  if (const auto& lost = outcome.lost) {
    std::vector<std::string> items;
    for (const std::string& line : lost->first) items.push_back(JsonString(line));
    out += fmt::format(R"(,"lost":{{"count":{},"first":[{}],"file":{}}})", lost->count,
                       fmt::join(items, ","), JsonString(lost->file));
  }
  if (const auto& start = outcome.start) {
    out += fmt::format(R"(,"start":{{"starts":{},"databases":{},"text":{}}})", start->starts,
                       start->needed_databases, JsonString(start->text));
  }
  return out;
}

std::string CheckReport::Json(const LogSummary& log, bool stats, const Outcome& outcome) const {
  HF_CHECK(log.sources.size() == log.states.size());
  const LogVerdict& verdict = log.verdict;
  const LogVerdict::Kind kind = outcome.damaged ? LogVerdict::Kind::kDamage : verdict.kind;
  std::string out = fmt::format(
      R"({{"path":{},"verdict":"{}","exit_code":{},"fixed":{})", JsonString(outcome.path),
      verdict.unsupported ? "unsupported" : KindName(kind), outcome.exit_code, outcome.fixed);
  if (verdict.kind != LogVerdict::Kind::kSound) {
    out += fmt::format(R"(,"file":{},"offset":{},"bytes":{},"reason":{})", JsonString(verdict.file),
                       verdict.offset, verdict.bytes, JsonString(verdict.reason));
  }
  out += OutcomeJson(outcome);
  out += fmt::format(R"(,"groups":{},"commands":{},"next_frame":{},"side_files":[)", groups_,
                     commands_, log.next_frame);
  std::vector<std::string> items;
  for (const std::string& path : outcome.side_files) items.push_back(JsonString(path));
  out += fmt::format("{}],\"files\":[", fmt::join(items, ","));
  items.clear();
  for (size_t i = 0; i < log.sources.size(); ++i) {
    const LogSource& source = log.sources[i];
    const LogSourceState& state = log.states[i];
    items.push_back(fmt::format(
        R"({{"path":{},"base":{},"listed":{},"framed":{},"size":{},"end":{},"frames":{},)"
        R"("groups":{},"commands":{},"preamble":{}}})",
        JsonString(source.path), source.base, source.listed, state.framed, state.size, state.end,
        state.frames, state.groups, state.commands, JsonString(state.preamble)));
  }
  out += fmt::format("{}]", fmt::join(items, ","));
  out += CheckpointJson();
  if (!history_damage_.empty()) {
    items.clear();
    for (const std::string& damage : history_damage_) items.push_back(JsonString(damage));
    out += fmt::format(R"(,"history_damage":[{}])", fmt::join(items, ","));
  }
  if (stats) {
    out += KeyJson();
    items.clear();
    for (const auto& [name, count] : ByCount()) {
      items.push_back(fmt::format("{}:{}", JsonString(name), count));
    }
    out += fmt::format(R"(,"oldest_ms":{},"newest_ms":{},"counts":{{{}}})", oldest_ms_, newest_ms_,
                       fmt::join(items, ","));
  }
  return out += "}";
}

std::string CheckReport::JsonError(const std::string& path, std::string_view message,
                                   int exit_code) {
  return fmt::format(R"({{"path":{},"verdict":"error","exit_code":{},"reason":{}}})",
                     JsonString(path), exit_code, JsonString(message));
}

}  // namespace holdfast::aof
