#include "engine/persistence/directory/exposed_files.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

#include "engine/support/file_modes.h"
#include "holdfast/glob.h"

namespace holdfast {
namespace {

// These are the names that the versions up to 0.6.0 have used.
constexpr auto kExposedNames = std::to_array<std::string_view>(
    {"live-tier", "damaged", "set-aside-[0-9]*", "holdfast-cache-[0-9]*", "holdfast.kept-cache",
     "holdfast.lock", "raft.lock", "holdfast.usage*", "*full-sync.rdb*", "replica-expiries*",
     "replication-offset*", "temp-rebuild-*", "restore.unfinished"});

bool IsEntryOfStore(const config::Config& config, const std::string& name) {
  const std::string dump = config.Text("dbfilename");
  const std::string log = config.Text("appendfilename");
  return name == config.Text("appenddirname") || name == dump || name == log ||
         name == "holdfast-" + dump + ".lock" || name.starts_with("temp-" + dump + ".") ||
         name.starts_with(log + ".") ||
         std::ranges::any_of(kExposedNames,
                             [&name](std::string_view each) { return GlobMatch(each, name); });
}

}  // namespace

// The store writes through a link to another volume only in the place of its two main folders. Any
// other link may lead to a backup.
void CloseDataToOthers(const config::Config& config) {
  namespace fs = std::filesystem;
  const fs::path directory = config.Text("dir");
  std::error_code failed;
  for (fs::directory_iterator entry(directory, failed), end; !failed && entry != end;
       entry.increment(failed)) {
    const std::string name = entry->path().filename();
    if (!IsEntryOfStore(config, name)) continue;
    std::error_code unknown;
    const bool may_be_link = name == config.Text("appenddirname") || name == "live-tier";
    if (entry->is_symlink(unknown) &&
        (!may_be_link || fs::equivalent(entry->path(), directory, unknown)))
      continue;
    CloseToOthers(entry->path().string());
  }
}

}  // namespace holdfast
