#include "engine/persistence/directory/temporary_places.h"

#include <fmt/core.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>
#include <vector>

#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"

namespace holdfast {
namespace {

struct MountedPlace {
  std::filesystem::path path;
  bool is_temporary = false;
};

// A later place hides an earlier one with the same path.
std::vector<MountedPlace> PlacesOfService() {
  std::vector<MountedPlace> places;
  bool is_sandboxed = false;
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::string skipped, source, path;
    std::istringstream(line) >> skipped >> skipped >> skipped >> source >> path;
    places.push_back({path, source.contains("/systemd-private-")});
    is_sandboxed |= places.back().is_temporary;
  }
  if (is_sandboxed) places.push_back({"/dev/shm", true});
  const char* runtime = std::getenv("RUNTIME_DIRECTORY");
  std::istringstream paths(runtime != nullptr ? runtime : "");
  for (std::string path; std::getline(paths, path, ':');) places.push_back({path, true});
  return places;
}

// The innermost place decides, because a lasting directory may be mounted in a temporary one.
std::optional<std::string> TemporaryPlaceOf(const StoreParts& parts, const std::string& path) {
  if (parts.supervised != "systemd") return std::nullopt;
  std::error_code failed;
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(path, failed);
  MountedPlace innermost;
  for (const MountedPlace& place : PlacesOfService()) {
    const std::filesystem::path inside = resolved.lexically_relative(place.path);
    if (!inside.empty() && *inside.begin() != ".." &&
        place.path.native().size() >= innermost.path.native().size())
      innermost = place;
  }
  return innermost.is_temporary ? std::optional(innermost.path.string()) : std::nullopt;
}

}  // namespace

Status RefuseTemporaryBackup(const StoreParts& parts, const std::string& target) {
  const std::optional<std::string> place = TemporaryPlaceOf(parts, target);
  if (!place) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("ERR BACKUP TO: systemd deletes the service's files in {} when it "
                               "stops: use a target in /var/backups/holdfast",
                               *place));
}

Status RefuseTemporaryDataDirectory(const StoreParts& parts) {
  const std::optional<std::string> place = TemporaryPlaceOf(parts, parts.config->Text("dir"));
  if (!place || !config::PersistsByItself(*parts.config)) return {};
  return MakeError(
      ErrorCode::kInvalidArgument,
      fmt::format("systemd deletes the service's files in {} when it stops, so the data would be "
                  "lost: set dir to /var/lib/holdfast, or set 'appendonly no' and 'save \"\"' to "
                  "persist nothing",
                  *place));
}

}  // namespace holdfast
