#include <fmt/core.h>

#include <vector>

#include "aof/check/checker.h"
#include "holdfast/number.h"

namespace holdfast::aof {

std::string_view CheckUsage() {
  return R"(usage: aof-check [options] PATH
       aof-check --version

Verifies a Holdfast or Redis append-only log: its structure, checksums, sequence numbers and
manifest, and that the server supports every command in it. Also verifies RDB files and checkpoints
(every block, and the order and number of the keys). PATH is a data directory, a manifest, a log
file, a checkpoint or a dump.rdb. Stop the server before using --fix or --truncate-to-timestamp;
the other options work while it is running. Before --truncate-to-timestamp, stop it with
SHUTDOWN NOSAVE, because a final snapshot can replace the checkpoint that you need. For a data
directory, the last line says whether the server starts with it.

The directory of a cluster node is checked with its Raft log and its other files. It can be
exported, but it is never changed.

  --fix                      Repair the data, after asking for confirmation. Truncates the log after
                             its last valid command or transaction, and saves the removed bytes in
                             side files. Restores the small files of a checkpoint from their copies.
                             Replaces a checkpoint that has damaged tables with an older one and the
                             log written after it, if both were kept; this loses no data. Otherwise
                             it keeps all keys that can be read, lists the others, and moves the
                             damaged files to the directory 'damaged'. Removes the damaged parts of
                             older checkpoints that the current data set does not need. Rebuilds a
                             lost or damaged manifest from the other files.
  --yes                      Do not ask for confirmation.
  --truncate-to-timestamp T  Point-in-time recovery: remove everything written after Unix time T (in
                             seconds, optionally with three decimals), after asking for
                             confirmation. T can be any time since the oldest checkpoint that was
                             kept. With --export or --export-rdb, the export ends at T instead, and
                             PATH is not changed.
  --export FILE              Write the data to one plain RESP file that Redis can load.
  --export-rdb FILE          Write the data to an RDB file (a dump.rdb) that Redis 7.0 or later and
                             Valkey can load. A log is replayed in a temporary directory next to
                             FILE, which needs room for the data.
  --rdb-format FORMAT        The format of that file if hash fields have expiration times: redis
                             (the default), which needs Redis 7.4 or later, or valkey, which needs
                             Valkey 9 or later.
  --skip-damaged             With --export or --export-rdb, leave out the keys that a damaged
                             checkpoint has lost, and list them in FILE.lost-keys.
  --databases N              The server's parameter 'databases'. Data that needs more counts as not
                             supported.
  --stats                    Print the contents of each file, the count of each command and the
                             biggest writes. For the checkpoint, base file or RDB file that the log
                             starts from, also print keys and bytes by type, and the biggest keys.
                             For a node, also print the times of FLUSHALL and FLUSHDB commands.
  --json                     Print the result as one JSON object.
  --version                  Print the version.
  --help                     Print this text.

exit code: 0 sound (or repaired), 1 damaged or not supported, 2 usage or I/O error)";
}

namespace {

std::unexpected<Error> WrongUsage(std::string text) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(text));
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
  if (!options.export_path.empty() && rdb != options.export_rdb)
    return WrongUsage("--export and --export-rdb cannot be used together");
  options.export_path = value;
  options.export_rdb = rdb;
  return {};
}

// The time is either whole seconds, or seconds with exactly three decimals.
Status ParseTimestampOption(std::string_view value, CheckOptions& options) {
  const size_t dot = value.find('.');
  const std::string_view decimals = dot == std::string_view::npos ? "999" : value.substr(dot + 1);
  const auto seconds = ParseInteger(value.substr(0, dot));
  if (!seconds || *seconds <= 0 || *seconds > INT64_MAX / 1000 - 1 || decimals.size() != 3 ||
      decimals.find_first_not_of("0123456789") != std::string_view::npos)
    return WrongUsage(fmt::format("not a unix time in seconds: {}", value));
  options.truncate_to_timestamp = *seconds;
  options.last_millisecond = 0;
  for (const char digit : decimals)
    options.last_millisecond = 10 * options.last_millisecond + (digit - '0');
  return {};
}

Status ParseDatabasesOption(std::string_view value, CheckOptions& options) {
  options.databases = ParseInteger(value);
  if (options.databases.value_or(0) > 0) return {};
  return WrongUsage("--databases needs a positive number");
}

Status CheckCombination(const CheckOptions& options) {
  if (options.path.empty()) return WrongUsage("no file or directory was given");
  if (options.fix && options.truncate_to_timestamp) {
    return WrongUsage("--fix and --truncate-to-timestamp cannot be used together");
  }
  if (options.exports() && options.fix) {
    return WrongUsage(fmt::format("{} cannot be used together with --fix",
                                  options.export_rdb ? "--export-rdb" : "--export"));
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
    for (const std::string_view name : {"--truncate-to-timestamp=", "--export=", "--export-rdb=",
                                        "--rdb-format=", "--databases="}) {
      if (only_paths || !arg.starts_with(name)) continue;
      args.push_back(name.substr(0, name.size() - 1));
      arg.remove_prefix(name.size());
      break;
    }
    args.push_back(arg);
  }
  return args;
}

}  // namespace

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
    } else if (arg == "--databases") {
      HF_TRY_STATUS(ParseDatabasesOption(++i < words.size() ? words[i] : "", options));
    } else if (arg == "--stats") {
      options.stats = true;
    } else if (arg == "--json") {
      options.json = true;
    } else if (arg == "--help" || arg == "-h") {
      options.help = true;
    } else if (arg == "--truncate-to-timestamp") {
      if (++i == words.size())
        return WrongUsage("--truncate-to-timestamp needs a Unix time in seconds");
      HF_TRY_STATUS(ParseTimestampOption(words[i], options));
    } else if (arg == "--export" || arg == "--export-rdb" || arg == "--rdb-format") {
      HF_TRY_STATUS(ParseExportOption(arg, ++i < words.size() ? words[i] : "", options));
      has_rdb_format |= arg == "--rdb-format";
    } else {
      return WrongUsage(fmt::format("unknown option: {}", arg));
    }
  }
  if (options.help) return options;
  HF_TRY_STATUS(CheckCombination(options));
  if (has_rdb_format && !options.export_rdb) return WrongUsage("--rdb-format needs --export-rdb");
  return options;
}

}  // namespace holdfast::aof
