#include "engine/persistence/replay/unsupported_types.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"
#include "snapshot/rdb/rdb_reader.h"

namespace holdfast {
namespace {

// These write arrays, path hashes, vector sets and the suggestion dictionaries of the search
// module.
constexpr std::string_view kWritesOfUnsupportedTypes[] = {
    "ardel",  "ardelrange", "arinsert", "armset", "arring", "arseek",   "arset",     "phdel",
    "phmset", "phpathdel",  "phset",    "vadd",   "vrem",   "vsetattr", "ft.sugadd", "ft.sugdel"};
// These begin the commands of time series, cuckoo filters and sketches.
constexpr std::string_view kPrefixesOfUnsupportedTypes[] = {"ts.", "cf.", "cms.", "topk.",
                                                            "tdigest."};

bool IsRestoreCommand(std::span<const std::string_view> args) {
  return args.size() >= 4 &&
         (EqualIgnoringCase(args[0], "restore") || EqualIgnoringCase(args[0], "restore-asking"));
}

// Without REPLACE, the destination did not exist.
std::optional<OverwrittenKey> KeyReplacedByCopy(uint32_t database,
                                                std::span<const std::string_view> args) {
  int64_t target = database;
  bool replaces = false;
  for (size_t i = 3; i < args.size(); ++i) {
    if (EqualIgnoringCase(args[i], "replace")) {
      replaces = true;
    } else if (EqualIgnoringCase(args[i], "db") && i + 1 < args.size()) {
      target = ParseInteger(args[++i]).value_or(-1);
    } else {
      return std::nullopt;
    }
  }
  if (!replaces || target < 0 || target > INT32_MAX) return std::nullopt;
  if (std::cmp_equal(target, database) && args[1] == args[2]) return std::nullopt;
  return OverwrittenKey{static_cast<uint32_t>(target), args[2]};
}

}  // namespace

bool WritesUnsupportedType(std::span<const std::string_view> args) {
  if (args.size() < 2) return false;
  if (IsRestoreCommand(args)) return snapshot::HasUnsupportedType(args[3]);
  const std::string_view name = args[0];
  const auto is_name = [name](std::string_view each) { return EqualIgnoringCase(name, each); };
  const auto begins_name = [name](std::string_view prefix) {
    return EqualIgnoringCase(name.substr(0, prefix.size()), prefix);
  };
  return std::ranges::any_of(kWritesOfUnsupportedTypes, is_name) ||
         std::ranges::any_of(kPrefixesOfUnsupportedTypes, begins_name);
}

std::optional<OverwrittenKey> KeyOverwrittenBy(uint32_t database,
                                               std::span<const std::string_view> args) {
  if (args.size() < 3) return std::nullopt;
  if (IsRestoreCommand(args)) return OverwrittenKey{database, args[1]};
  if (EqualIgnoringCase(args[0], "copy")) return KeyReplacedByCopy(database, args);
  const bool renames =
      EqualIgnoringCase(args[0], "rename") || EqualIgnoringCase(args[0], "renamenx");
  if (!renames || args.size() != 3 || args[1] == args[2]) return std::nullopt;
  return OverwrittenKey{database, args[2]};
}

// A stream has no end, so the total is also reported whenever it has grown tenfold.
void SkippedCommands::Note(uint32_t database, std::span<const std::string_view> args) {
  constexpr size_t kShownBytes = 64;
  constexpr uint64_t kFirstTotal = 1000;
  HF_CHECK(args.size() >= 2);
  if (++commands_ >= std::max(kFirstTotal, 10 * reported_commands_)) ReportTotal();
  if (listed_.size() >= snapshot::kMostListedKeys) return;
  const auto [key, is_new] = listed_.insert(
      fmt::format("'{}' of database {}", PrintableExcerpt(args[1], kShownBytes), database));
  if (!is_new) return;
  report_(fmt::format("The key {} has an unsupported type, so its command '{}' is skipped{}", *key,
                      PrintableExcerpt(args[0], kShownBytes),
                      listed_.size() < snapshot::kMostListedKeys ? "" : ". No more are listed"));
}

void SkippedCommands::Filter(aof::LogBatch& batch) {
  const std::vector<aof::LogGroup> groups = std::exchange(batch.groups, {});
  const std::vector<aof::LogCommand> commands = std::exchange(batch.commands, {});
  for (aof::LogGroup group : groups) {
    const bool is_own = group.frame < batch.frames.size() && batch.frames[group.frame].number != 0;
    const auto logged = std::span(commands).subspan(group.first_command, group.command_count);
    group.first_command = static_cast<uint32_t>(batch.commands.size());
    for (const aof::LogCommand& command : logged) {
      const std::span<const std::string_view> args = batch.Args(command);
      const bool skips = !is_own && WritesUnsupportedType(args);
      if (skips) Note(command.database, args);
      const bool may_lack_value =
          skips || (!is_own && !IsRestoreCommand(args) && !EqualIgnoringCase(args[0], "renamenx"));
      if (const auto key = KeyOverwrittenBy(command.database, args); key && may_lack_value) {
        batch.commands.push_back({static_cast<uint32_t>(batch.args.size()), 2, key->database});
        batch.args.insert(batch.args.end(), {"DEL", key->name});
      }
      if (!skips) batch.commands.push_back(command);
    }
    group.command_count = static_cast<uint32_t>(batch.commands.size()) - group.first_command;
    if (group.command_count > 0) batch.groups.push_back(group);
  }
}

void SkippedCommands::ReportTotal() {
  if (std::exchange(reported_commands_, commands_) == commands_) return;
  report_(fmt::format("In all, {} command{} on keys of unsupported types {} been skipped",
                      commands_, commands_ == 1 ? "" : "s", commands_ == 1 ? "has" : "have"));
}

}  // namespace holdfast
