#include "engine/support/file_modes.h"

#include <sys/stat.h>

namespace holdfast {
namespace {

constexpr mode_t kRightsThatStay = 07777 & ~kRightsOfOthers;

bool NeedsClosing(const struct stat& facts) {
  const bool is_own_folder = S_ISDIR(facts.st_mode) && (facts.st_mode & S_ISVTX) == 0;
  return (S_ISREG(facts.st_mode) || is_own_folder) && (facts.st_mode & kRightsOfOthers) != 0;
}

}  // namespace

void CloseToOthers(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) == 0 && NeedsClosing(facts))
    static_cast<void>(::chmod(path.c_str(), facts.st_mode & kRightsThatStay));
}

void CloseToOthers(int descriptor) {
  struct stat facts{};
  if (::fstat(descriptor, &facts) == 0 && NeedsClosing(facts))
    static_cast<void>(::fchmod(descriptor, facts.st_mode & kRightsThatStay));
}

}  // namespace holdfast
