#include "engine/persistence/directory/start_advice.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

#include "aof/format/manifest.h"

namespace holdfast {
namespace {

bool Says(const Error& error, int number) {
  return error.message.contains(std::generic_category().message(number));
}

// Errors about what a user has given say what to give instead.
bool NamesNextStep(const Error& error) {
  static constexpr std::string_view kSteps[] = {"start with", "move it away", "move one of",
                                                "move the",   "name one of",  "restore a copy",
                                                "'aof-check "};
  return std::ranges::any_of(
      kSteps, [&error](std::string_view step) { return error.message.contains(step); });
}

// Of a port or an address.
std::string AdviceToListen(const Error& error) {
  if (Says(error, EADDRINUSE))
    return "the port is in use by another process: stop that process, or choose another port "
           "('port')";
  if (Says(error, EADDRNOTAVAIL)) return "'bind' must list only addresses that this machine has";
  if (Says(error, EACCES))
    return "ports below 1024 require root privileges: choose another port ('port')";
  return "check the parameters 'bind' and 'port'";
}

std::string AdviceForDisk(const Error& error) {
  if (Says(error, EACCES) || Says(error, EPERM)) {
    return fmt::format(
        "this process runs as user {}, who must own the directory and everything in it (chown -R); "
        "or choose another directory ('dir')",
        ::geteuid());
  }
  if (error.message.contains("bad_alloc"))
    return "there is not enough memory: try lower values for 'databases' and 'io-threads'";
  if (Says(error, EAGAIN)) return "raise the limit on the number of threads ('ulimit -u')";
  if (Says(error, EROFS)) return "choose a writable directory ('dir')";
  if (Says(error, EMFILE) || Says(error, ENFILE))
    return "raise the limit on open files ('ulimit -n')";
  if (Says(error, EIO))
    return "the disk may be failing (see 'dmesg'): copy the directory to another disk first";
  return {};
}

bool NamesPath(const Error& error, const std::string& path) {
  return error.message.starts_with(path) || error.message.contains(" " + path);
}

// The path by which aof-check finds the data that the error is about. In a directory it finds only
// the usual names by itself.
std::string PathToCheck(const Error& error, const config::Config& config) {
  std::string directory = config.Text("dir");
  const std::string name = config.Text("appendfilename");
  const std::string logs = aof::JoinPath(directory, config.Text("appenddirname"));
  std::string single = aof::JoinPath(directory, name);
  std::string import = config.Text("import");
  const bool of_own_log = NamesPath(error, logs + "/") || NamesPath(error, single);
  // An imported manifest leads to other paths, and imported tables are linked into the directory.
  const bool of_import = NamesPath(error, import) || !NamesPath(error, directory + "/") ||
                         error.message.contains(".sst");
  if (!import.empty() && of_import && !of_own_log) return import;
  if (name == "appendonly.aof" && config.Text("appenddirname") == "appendonlydir") return directory;
  std::string moved = aof::JoinPath(logs, name);
  // The log may not have a manifest yet.
  if (NamesPath(error, single + " ") || NamesPath(error, single + ":")) return single;
  if (NamesPath(error, moved + " ") || NamesPath(error, moved + ":")) return moved;
  return aof::JoinPath(logs, aof::ManifestFileName(name));
}

std::string AdviceForDamage(const Error& error, const std::string& data) {
  if (error.message.starts_with("checkpoint ") || error.message.contains(".sst")) {
    return fmt::format(
        "'aof-check {0}' shows what is damaged, and 'aof-check --fix {0}' goes back to an older "
        "checkpoint or keeps all keys that can be read; or restore a backup",
        data);
  }
  return fmt::format(
      "'aof-check {0}' shows what is damaged, and 'aof-check --fix {0}' recovers as much as "
      "possible; or restore a backup",
      data);
}

// The files are intact, so a repair is at most the last resort.
std::string AdviceForUnsupported(const Error& error, const std::string& data) {
  const std::string_view text = error.message;
  if (text.contains("library of functions")) {
    return "this library is not supported: change or delete it in the server that wrote the data "
           "(FUNCTION DELETE), run SAVE there, and import that dump.rdb";
  }
  if (text.contains("cannot apply")) {
    return fmt::format(
        "this command is not supported: load the log in the server that wrote it, run SAVE there, "
        "and import that dump.rdb; or discard this command and all later ones with 'aof-check "
        "--fix {}', which keeps them in a side file",
        data);
  }
  if (text.contains("log format version") || text.starts_with("manifest ")) {
    return fmt::format(
        "start the version that wrote it, or a later one; if no later version has used the data, "
        "'aof-check --fix {}' restores the version number",
        data);
  }
  if (text.contains("version")) return "start the version that wrote it, or a later one";
  if (!text.contains(" at offset ")) return {};
  return "this is not supported: remove it in the server that wrote the file, run SAVE there, and "
         "import that dump.rdb";
}

std::string AdviceFor(const Error& error, const config::Config& config) {
  switch (error.code) {
    case ErrorCode::kCorruption:
      return AdviceForDamage(error, PathToCheck(error, config));
    case ErrorCode::kBusy:
      return "stop that process, or choose another directory ('dir')";
    case ErrorCode::kNoSpace:
      if (error.message.contains("no memory"))
        return "give the process more memory: no data is lost";
      return "free some space on that disk and start again: no data is lost";
    case ErrorCode::kUnsupported:
      return AdviceForUnsupported(error, PathToCheck(error, config));
    case ErrorCode::kIoError:
      return error.message.contains("listen") ? AdviceToListen(error) : AdviceForDisk(error);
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

Error WithAdvice(Error error, const config::Config& config) {
  if (NamesNextStep(error)) return error;
  if (const std::string advice = AdviceFor(error, config); !advice.empty())
    error.message.append("; ").append(advice);
  return error;
}

}  // namespace holdfast
