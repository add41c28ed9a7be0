#include "engine/persistence/directory/start_advice.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <new>
#include <string>
#include <system_error>
#include <utility>

#include "aof/format/manifest.h"
#include "aof/read/unknown_format.h"
#include "engine/support/no_memory.h"

namespace holdfast {
namespace {

// A kIoError carries its errno only as the end of its message, also if it comes from RocksDB or
// from an exception. A path comes before that, so it cannot be mistaken for the errno.
bool HasErrno(const Error& error, int number) {
  return error.message.ends_with(": " + std::generic_category().message(number));
}

std::string AdviceForErrno(const Error& error) {
  if (HasErrno(error, EACCES) || HasErrno(error, EPERM)) {
    return fmt::format(
        "this process runs as user {}, who must own the directory and everything in it (chown -R); "
        "or choose another directory ('dir')",
        ::geteuid());
  }
  if (HasErrno(error, EAGAIN)) return "raise the limit on the number of threads ('ulimit -u')";
  if (HasErrno(error, EROFS)) return "choose a writable directory ('dir')";
  if (HasErrno(error, EMFILE) || HasErrno(error, ENFILE))
    return "raise the limit on open files ('ulimit -n')";
  if (HasErrno(error, EIO))
    return "the disk may be failing (see 'dmesg'): copy the directory to another disk first";
  return {};
}

// Returns the path by which aof-check finds the data that was being read. In a directory it finds
// only the usual names by itself.
std::string PathToCheck(const StoreParts& parts) {
  const config::Config& config = *parts.config;
  const DataSource source = parts.failures->source();
  if (source == DataSource::kImport) return config.Text("import");
  std::string directory = config.Text("dir");
  const std::string name = config.Text("appendfilename");
  if (name == "appendonly.aof" && config.Text("appenddirname") == "appendonlydir") return directory;
  if (source == DataSource::kSingleFile) return aof::JoinPath(directory, name);
  return aof::JoinPath(aof::JoinPath(directory, config.Text("appenddirname")),
                       source == DataSource::kManifest ? aof::ManifestFileName(name) : name);
}

std::string AdviceForDamage(FailureCause cause, const std::string& data) {
  if (cause == FailureCause::kDamageWithAdvice) return {};
  return fmt::format(
      "'aof-check {0}' shows what is damaged, and 'aof-check --fix {0}' {1}; or restore a backup",
      data,
      cause == FailureCause::kDamagedCheckpoint
          ? "goes back to an older checkpoint or keeps all keys that can be read"
          : "recovers as much as possible");
}

// The files are intact, so a repair is at most the last resort.
std::string AdviceForUnsupported(FailureCause cause, const std::string& data) {
  switch (cause) {
    case FailureCause::kRefusalWithAdvice:
      return {};
    case FailureCause::kLibrary:
      return "this library is not supported: change or delete it in the server that wrote the data "
             "(FUNCTION DELETE), run SAVE there, and import that dump.rdb";
    case FailureCause::kCommand:
      return fmt::format(
          "this command is not supported: if it belongs to a vector set, an array or another type "
          "that Holdfast lacks, set 'skip-unsupported-types yes' to leave such keys out; or load "
          "the log in the server that wrote it, remove all keys of such types, run SAVE "
          "there, and import that dump.rdb; or discard this command and all later ones with "
          "'aof-check --fix {}', which keeps them in a side file",
          data);
    case FailureCause::kRdbContents:
      return "this is not supported: remove it in the server that wrote the file, run SAVE there, "
             "and import that dump.rdb; if its format is too new, start the version that wrote it, "
             "or a later one";
    case FailureCause::kLogVersion:
      return fmt::format(
          "start the version that wrote it, or a later one; if no later version has used the data, "
          "'aof-check --fix {}' restores the version number",
          data);
    default:  // The readers of all other files refuse only what a newer version has written.
      return "start the version that wrote it, or a later one";
  }
}

std::string AdviceFor(const Error& error, const StoreParts& parts) {
  const FailureCause cause = parts.failures->Of(error);
  if (cause == FailureCause::kAdvised || aof::IsFormatRefusal(error)) return {};
  switch (error.code) {
    case ErrorCode::kCorruption:
      return AdviceForDamage(cause, PathToCheck(parts));
    case ErrorCode::kBusy:
      return "stop that process, or choose another directory ('dir')";
    case ErrorCode::kNoSpace:
      if (IsNoMemoryForValue(error)) return "give the process more memory: no data is lost";
      return "free some space on that disk and start again: no data is lost";
    case ErrorCode::kUnsupported:
      return AdviceForUnsupported(cause, PathToCheck(parts));
    case ErrorCode::kIoError:
      if (cause != FailureCause::kUnixSocket) return AdviceForErrno(error);
      return "check the parameters 'unixsocket' and 'unixsocketgroup'; this process must be able "
             "to create that file";
    case ErrorCode::kNotFound:
    case ErrorCode::kInvalidArgument:
    case ErrorCode::kUnavailable:
    case ErrorCode::kDenied:
    case ErrorCode::kUncertain:
      break;
  }
  return {};
}

}  // namespace

Error WithAdvice(Error error, const StoreParts& parts) {
  const std::string advice = AdviceFor(error, parts);
  if (advice.empty()) return error;
  error.message.append("; ").append(advice);
  return parts.failures->Note(std::move(error), FailureCause::kAdvised);
}

std::unexpected<Error> CouldNotStart(const std::exception& thrown) {
  std::string message = fmt::format("could not start: {}", thrown.what());
  if (dynamic_cast<const std::bad_alloc*>(&thrown) != nullptr)
    message += "; there is not enough memory: try lower values for 'databases' and 'io-threads'";
  return MakeError(ErrorCode::kIoError, std::move(message));
}

}  // namespace holdfast
