#include "engine/persistence/replay/replay_failures.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/core/core.h"
#include "holdfast/check.h"
#include "holdfast/text.h"
#include "memtable/bloom/header.h"

namespace holdfast {
namespace {

constexpr uint64_t kMostWarnings = 10;
constexpr size_t kMostNameBytes = 64;

// The beginnings of the error replies that depend on what the keys hold. Redis's clients rely on
// these texts, so they do not change. Any other reply stops the start, which is the safe side.
constexpr std::string_view kDataErrors[] = {
    "WRONGTYPE",
    "NOGROUP",
    "BUSYGROUP",
    "BUSYKEY",
    "INVALIDOBJ",
    "ERR no such key",
    "ERR index out of range",
    "ERR source and destination objects are the same",
    "ERR value is not an integer",
    "ERR value is not a valid float",
    "ERR hash value is not",
    "ERR increment or decrement would overflow",
    "ERR increment would produce NaN",
    "ERR resulting score is not a number",
    "ERR One or more scores can't be converted",
    "ERR could not decode requested zset member",
    "ERR The specified key does not exist",
    "ERR HLL encoding is not sparse",
    "ERR The ID specified in X",
    "ERR The entries_added specified in XSETID",
    "ERR The XGROUP subcommand requires the key to exist",
    "ERR The stream has exhausted the last possible ID",
    "ERR Library not found",
    "ERR Path does not exist",
};

// These come from JSON and Bloom filter commands. They are whole texts, because the errors for
// invalid arguments may begin with the same words.
constexpr std::string_view kDataErrorsOfModuleTypes[] = {
    "Existing key has wrong Redis type",
    "Err wrong static path",
    "ERR could not perform this operation on a key that doesn't exist",
    "ERR new objects must be created at the root",
    "ERR array index out of range",
    "ERR index out of bounds",
    "ERR recursion limit exceeded",
    "ERR numeric overflow",
    "ERR result is not a number",
    "ERR not found",
    "ERR item exists",
    "ERR invalid offset - no link found",
    "ERR invalid chunk - Too big for current filter",
    "ERR problem inserting into filter",
};

// A valid header for a filter that exists already gets the same reply as an invalid header.
bool LoadsValidFilterHeader(std::span<const std::string_view> args) {
  if (args.size() != 4 || !EqualIgnoringCase(args[0], "bf.loadchunk") || args[2] != "1")
    return false;
  const auto header = memtable::bloom::Header::Check(args[3]);
  return header && header->size() == args[3].size();
}

bool IsDataError(std::string_view text) {
  if (std::ranges::count(kDataErrorsOfModuleTypes, text) > 0) return true;
  const bool of_libraries = text.starts_with("ERR Library ") || text.starts_with("ERR Function ");
  if (of_libraries && text.ends_with(" already exists")) return true;
  return std::ranges::any_of(kDataErrors,
                             [text](std::string_view start) { return text.starts_with(start); });
}

bool LoadsFunctionLibrary(std::span<const std::string_view> args) {
  return args.size() >= 3 && EqualIgnoringCase(args[0], "function") &&
         EqualIgnoringCase(args[1], "load");
}

}  // namespace

ReplayFailure ClassifyReplayFailure(const Error& error) {
  const std::string_view text = error.message;
  if (error.code != ErrorCode::kCorruption) return ReplayFailure::kOfTheStore;
  if (IsDataError(text)) return ReplayFailure::kDoesNotFitData;
  if (text.starts_with("ERR DB index is out of range")) return ReplayFailure::kNeedsDatabase;
  const bool is_reply = text.starts_with("ERR ") && !text.contains("not enough memory");
  return is_reply ? ReplayFailure::kNotSupported : ReplayFailure::kOfTheStore;
}

std::string DescribeLogged(std::span<const std::string_view> args) {
  HF_CHECK(!args.empty());
  if (!LoadsFunctionLibrary(args)) return fmt::format("'{}'", args[0].substr(0, kMostNameBytes));
  const std::string_view head = args.back().substr(0, 2 * kMostNameBytes);
  return fmt::format("the library of functions '{}'", head.substr(0, head.find_first_of("\r\n")));
}

Status ReplayFailures::Judge(const Error& error, std::span<const std::string_view> args,
                             const std::string& file, uint64_t offset) {
  const std::string place =
      fmt::format("{}: the group at offset {} holds {}", file, offset, DescribeLogged(args));
  switch (ClassifyReplayFailure(error)) {
    case ReplayFailure::kDoesNotFitData:
      break;
    case ReplayFailure::kNeedsDatabase:
      return core_.failures().Refuse(
          ErrorCode::kUnsupported,
          fmt::format("{}, which names a database that this server does not have: "
                      "start with a higher value of 'databases'",
                      place),
          FailureCause::kRefusalWithAdvice);
    case ReplayFailure::kNotSupported:
      if (LoadsValidFilterHeader(args)) break;
      return core_.failures().Refuse(
          ErrorCode::kUnsupported,
          fmt::format("{}, which this server cannot apply: {}", place, error.message),
          LoadsFunctionLibrary(args) ? FailureCause::kLibrary : FailureCause::kCommand);
    case ReplayFailure::kOfTheStore:  // If this is damage, it is in a table.
      return core_.failures().Refuse(
          error.code, fmt::format("{}, which cannot be applied: {}", place, error.message),
          FailureCause::kDamagedCheckpoint);
  }
  if (skipped_.fetch_add(1, std::memory_order_relaxed) < kMostWarnings) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("{}, which failed and is skipped: {}", place, error.message));
  }
  return {};
}

void ReplayFailures::ReportTotal() {
  const uint64_t skipped = skipped_.load(std::memory_order_relaxed);
  if (skipped <= kMostWarnings) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("{} commands in the log failed and were skipped", skipped));
}

}  // namespace holdfast
