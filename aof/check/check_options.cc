#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "aof/check/checker.h"
#include "aof/check/time_text.h"
#include "engine/support/nearest_name.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kCheckUsage = R"(usage: aof-check [options] PATH
       aof-check --version

To check the directory 'data', to repair it while the server is stopped, and to restore an earlier
state into a new directory:

  aof-check data
  aof-check --fix data
  aof-check --at '10 minutes ago' --restore restored data

To get deleted keys back while the server runs:

  aof-check --history data
  aof-check --at '10 minutes ago' --match 'user:*' --export users.resp data &&
    redis-cli --pipe < users.resp

Verifies a Holdfast or Redis append-only log: its structure, checksums, sequence numbers and
manifest, and that the server supports every command in it. Also verifies RDB files and checkpoints
(every block, and the order and number of the keys). PATH is a data directory, a manifest, a log
file, a checkpoint or a dump.rdb. Stop the server before using --fix or --truncate-to-timestamp;
the other options work while it is running. The first line of a check gives the verdict and the next
step. For a data directory, the last line says whether the server starts with it.

The directory of a cluster node is checked with its Raft log and its other files. It can be
exported, but it is never changed.

  --fix                      Repair the data, after asking for confirmation. Truncates the log after
                             its last valid command or transaction, and saves the removed bytes in
                             side files. Restores the small files of a checkpoint from their copies.
                             Replaces a checkpoint that has damaged tables with an older one and the
                             log written after it, if both were kept; this loses no data. Otherwise
                             it keeps all keys that can be read, lists the others, and moves the
                             damaged files to the directory 'damaged'. Removes the damaged parts of
                             older checkpoints and of the history, which the current data set does
                             not need. Rebuilds a lost or damaged manifest from the other files.
  --yes                      Do not ask for confirmation.
  --history                  List the period that can be restored, and the flushes and mass
                             deletions in it.
  --at TIME                  Restore or export the data as it was at TIME, without changing PATH.
                             Examples of TIME are '10 minutes ago', '14:30' (local time),
                             '2026-12-24 14:30:00 UTC', '2026-12-24T15:30+01:00' and 1798122600.250.
                             --history also lists positions, such as 1798122600.250@17, which stay
                             exact if the clock was set back.
  --restore DIR              Write the data to the new or empty data directory DIR.
  --match PATTERN            With --export, write only the keys that match the glob-style pattern,
                             and no functions. The option can be repeated. It reads and verifies
                             only what these keys need.
  --match-db N               With --match, write only keys of database N.
  --keep-expired             With --match, also write the keys and hash fields that have expired
                             since, without their expiration time.
  --truncate-to-timestamp T  Remove everything written after the time T from PATH, after asking for
                             confirmation. With --restore, --export or --export-rdb, the output
                             ends at T instead, and PATH is not changed.
  --export FILE              Write the data as commands that replace each key and function. Redis
                             can load FILE as its AOF, and redis-cli --pipe sends it to a server. A
                             log is replayed in a temporary directory next to FILE, which needs
                             room for the data.
  --export-rdb FILE          Write the data to an RDB file (a dump.rdb) that Redis 7.0 or later and
                             Valkey can load. It needs the same room.
  --rdb-format FORMAT        The format of that file if hash fields have expiration times: redis
                             (the default), which needs Redis 7.4 or later, or valkey, which needs
                             Valkey 9 or later.
  --skip-damaged             With --export or --export-rdb, leave out the keys that a damaged
                             checkpoint has lost, and list them in FILE.lost-keys.
  --databases N              The server's parameter 'databases'. Data that needs more counts as not
                             supported.
  --skip-unsupported-types   The server's parameter of that name is set, so keys of types that
                             Holdfast lacks do not count as unsupported, and are not exported.
  --stats                    Print the contents of each file, the count of each command and the
                             biggest writes. For the checkpoint, base file or RDB file that the log
                             starts from, also print keys and bytes by type, and the biggest keys.
                             For a node, also print the times of FLUSHALL and FLUSHDB commands.
  --json                     Print the result as one JSON object.
  --version                  Print the version.
  --help                     Print this text.

exit code: 0 sound (or repaired), 1 damaged or not supported, 2 usage or I/O error)";

std::unexpected<Error> WrongUsage(std::string text) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(text));
}

// The help text has a line for each option.
std::unexpected<Error> UnknownCheckOption(std::string_view option) {
  constexpr std::string_view kOptionLine = "\n  --";
  NearestName nearest(option.substr(0, option.find('=')));
  for (std::string_view rest = kCheckUsage; rest.contains(kOptionLine);) {
    rest.remove_prefix(rest.find('-', rest.find(kOptionLine)));
    nearest.Consider(rest.substr(0, rest.find(' ')));
  }
  std::string text = fmt::format("unknown option: {}", option);
  if (!nearest.name().empty()) text += fmt::format("; did you mean '{}'?", nearest.name());
  return WrongUsage(std::move(text));
}

// `value` is empty if the option is the last argument.
Status ParseExportOption(std::string_view option, std::string_view value, CheckOptions& options) {
  if (option == "--rdb-format") {
    if (value != "redis" && value != "valkey")
      return WrongUsage("--rdb-format needs 'redis' or 'valkey'");
    options.valkey_format = value == "valkey";
    return {};
  }
  if (value.empty()) return WrongUsage(fmt::format("{} needs a file name", option));
  const bool rdb = option == "--export-rdb";
  const bool directory = option == "--restore";
  if (options.exports() && (rdb != options.export_rdb || directory != options.export_directory))
    return WrongUsage("--restore, --export and --export-rdb cannot be used together");
  while (directory && value.size() > 1 && value.ends_with('/')) value.remove_suffix(1);
  options.export_path = value;
  options.export_rdb = rdb;
  options.export_directory = directory;
  return {};
}

Status ParseTimeOption(std::string_view option, std::string_view value, CheckOptions& options) {
  if (value.empty()) return WrongUsage(fmt::format("{} needs a time", option));
  const bool at = option == "--at";
  if (options.truncate_to_timestamp && at != options.at)
    return WrongUsage("--at and --truncate-to-timestamp cannot be used together");
  const UnixMs now_ms = PresentUnixMs();
  const std::optional<HistoryPosition> position = ParseHistoryPosition(value);
  const UnixMs unix_ms = position ? position->unix_ms : HF_TRY(ParseTimeText(value, now_ms));
  options.frame = position.transform([](const HistoryPosition& exact) { return exact.frame; });
  // A wrong zone or unit would otherwise restore the present data, with the mistake in it.
  if (at && !position && unix_ms / 1000 > now_ms / 1000)
    return WrongUsage(fmt::format("'{}' is in the future: {}", value, ExactTimeText(unix_ms)));
  options.at = at;
  options.truncate_to_timestamp = unix_ms / 1000;
  options.last_millisecond = unix_ms % 1000;
  return {};
}

Status ParseDatabasesOption(std::string_view value, CheckOptions& options) {
  options.databases = ParseInteger(value);
  if (options.databases.value_or(0) > 0) return {};
  return WrongUsage("--databases needs a positive number");
}

constexpr std::string_view kCheckOptionsWithValue[] = {"--at",         "--truncate-to-timestamp",
                                                       "--restore",    "--export",
                                                       "--export-rdb", "--rdb-format",
                                                       "--match",      "--match-db",
                                                       "--databases"};

bool IsCheckOptionWithValue(std::string_view option) {
  return std::ranges::count(kCheckOptionsWithValue, option) > 0;
}

Status ParseOptionWithValue(std::string_view option, std::string_view value,
                            CheckOptions& options) {
  if (option == "--at" || option == "--truncate-to-timestamp")
    return ParseTimeOption(option, value, options);
  if (option == "--databases") return ParseDatabasesOption(value, options);
  if (option == "--match") {
    if (value.empty()) return WrongUsage("--match needs a pattern");
    options.patterns.emplace_back(value);
    return {};
  }
  if (option != "--match-db") return ParseExportOption(option, value, options);
  const int64_t database = ParseInteger(value).value_or(-1);
  if (database < 0 || options.match_database)
    return WrongUsage("--match-db needs the number of one database");
  options.match_database = database;
  return {};
}

Status CheckCombination(const CheckOptions& options) {
  if (options.path.empty()) return WrongUsage("no file or directory was given");
  if (options.history && (options.fix || options.exports() || options.truncate_to_timestamp))
    return WrongUsage("--history cannot be used together with a time, a repair or an export");
  if (options.at && !options.exports())
    return WrongUsage("--at needs --restore, --export or --export-rdb");
  if (!options.patterns.empty() &&
      (!options.exports() || options.export_rdb || options.export_directory))
    return WrongUsage("--match needs --export");
  if (options.match_database && options.patterns.empty())
    return WrongUsage("--match-db needs --match");
  if (options.keep_expired && options.patterns.empty())
    return WrongUsage("--keep-expired needs --match; use --match '*' for all keys");
  if (options.fix && options.exports())
    return WrongUsage("--fix cannot be used together with a restore or an export");
  if (options.fix && options.truncate_to_timestamp) {
    return WrongUsage("--fix and --truncate-to-timestamp cannot be used together");
  }
  if (options.skip_damaged && !options.exports())
    return WrongUsage("--skip-damaged needs --export or --export-rdb");
  return {};
}

// Turns `--name=value` into two arguments, for the options that take a value.
std::vector<std::string_view> SplitValues(std::span<const std::string_view> given) {
  std::vector<std::string_view> args;
  bool only_paths = false;
  for (std::string_view arg : given) {
    only_paths |= arg == "--";
    const size_t equals = arg.find('=');
    if (!only_paths && equals != std::string_view::npos &&
        IsCheckOptionWithValue(arg.substr(0, equals))) {
      args.push_back(arg.substr(0, equals));
      arg.remove_prefix(equals + 1);
    }
    args.push_back(arg);
  }
  return args;
}

}  // namespace

std::string_view CheckUsage() { return kCheckUsage; }

Result<CheckOptions> ParseCheckArguments(std::span<const std::string_view> args) {
  const std::vector<std::string_view> words = SplitValues(args);
  CheckOptions options;
  bool has_rdb_format = false;
  bool only_paths = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view arg = words[i];
    if (only_paths || arg.empty() || arg[0] != '-' || arg == "-") {
      if (arg.empty()) return WrongUsage("the path is empty");
      if (!options.path.empty())
        return WrongUsage(
            fmt::format("only one path is allowed, but a second path was given: {}", arg));
      options.path = arg;
    } else if (arg == "--") {
      only_paths = true;
    } else if (arg == "--fix") {
      options.fix = true;
    } else if (arg == "--yes") {
      options.yes = true;
    } else if (arg == "--skip-damaged") {
      options.skip_damaged = true;
    } else if (arg == "--skip-unsupported-types") {
      options.skip_unsupported_types = true;
    } else if (arg == "--keep-expired") {
      options.keep_expired = true;
    } else if (arg == "--history") {
      options.history = true;
    } else if (arg == "--stats") {
      options.stats = true;
    } else if (arg == "--json") {
      options.json = true;
    } else if (arg == "--help" || arg == "-h") {
      options.help = true;
    } else if (IsCheckOptionWithValue(arg)) {
      HF_TRY_STATUS(ParseOptionWithValue(arg, ++i < words.size() ? words[i] : "", options));
      has_rdb_format |= arg == "--rdb-format";
    } else {
      return UnknownCheckOption(arg);
    }
  }
  if (options.help) return options;
  HF_TRY_STATUS(CheckCombination(options));
  if (has_rdb_format && !options.export_rdb) return WrongUsage("--rdb-format needs --export-rdb");
  return options;
}

}  // namespace holdfast::aof
