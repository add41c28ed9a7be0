#include "engine/embed/uninherited_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <span>
#include <system_error>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// The program may keep its own files in both directories, so only these names are the store's.
// In a pattern, * stands for any text, # for a decimal digit, and % for a hexadecimal digit.
constexpr auto kDataFilePatterns = std::to_array<std::string_view>(
    {"holdfast.reserve", "holdfast.usage", "holdfast.usage.tmp", "holdfast-cache-#*/*",
     "damaged/*.sst*", "live-tier", "live-tier/*", "full-sync.rdb", "temp-full-sync.rdb",
     "replica-expiries", "replica-expiries.tmp", "temp-rebuild-*", "temp-%%%%%%%%%%%%%%%%.tmp"});
constexpr auto kLogFilePatterns = std::to_array<std::string_view>(
    {"*#.incr.aof*", "*#.base.aof", "*#.base.rdb", "*#.checkpoint/*", "*#.checkpoint.tmp/*",
     "*.manifest", "temp-*.rewrite", "temp-*.import", "holdfast.reserve", "raft/*", "raft.*/*",
     ".holdfast-probe"});

bool MatchesFileCharacter(char wanted, char found) {
  const bool is_digit = found >= '0' && found <= '9';
  if (wanted == '%') return is_digit || (found >= 'a' && found <= 'f');
  return wanted == '#' ? is_digit : wanted == found;
}

// fnmatch() may allocate memory.
bool MatchesFilePattern(std::string_view pattern, std::string_view name) {
  size_t next = 0;
  size_t after_star = 0;
  for (size_t at = 0; at < name.size();) {
    if (next < pattern.size() && pattern[next] == '*') {
      after_star = ++next;
    } else if (next < pattern.size() && MatchesFileCharacter(pattern[next], name[at])) {
      ++next;
      ++at;
    } else {
      if (after_star == 0) return false;
      at = at + 1 - (next - after_star);  // The last star takes one more character.
      next = after_star;
    }
  }
  return pattern.find_first_not_of('*', next) == std::string_view::npos;
}

bool MatchesAnyFilePattern(std::span<const std::string_view> patterns, std::string_view name) {
  return std::ranges::any_of(
      patterns, [name](std::string_view pattern) { return MatchesFilePattern(pattern, name); });
}

std::string ResolvedDirectoryPrefix(const std::string& directory) {
  std::error_code failed;
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(directory, failed);
  return ((failed ? std::filesystem::path(directory) : resolved) / "").string();
}

class FilesOfStores {
 public:
  // The object is never destroyed, because a store may be used at exit.
  static FilesOfStores& OfProcess() {
    static FilesOfStores& files = *new FilesOfStores;
    return files;
  }

  void Add(const UninheritedFiles* files) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    stores_.push_back(files);
  }
  void Remove(const UninheritedFiles* files) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    std::erase(stores_, files);
  }

 private:
  FilesOfStores() {
    HF_CHECK(pthread_atfork(BeforeFork, AfterForkInParent, AfterForkInChild) == 0);
  }

  // The analysis cannot follow a lock from one handler to the next.
  static void BeforeFork() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    OfProcess().mutex_.Lock();
  }
  static void AfterForkInParent() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    OfProcess().mutex_.Unlock();
  }
  static void AfterForkInChild() HF_THREAD_ANNOTATION(no_thread_safety_analysis) {
    if (!OfProcess().stores_.empty()) OfProcess().ReleaseAll();
    OfProcess().stores_.clear();
    OfProcess().mutex_.Unlock();
  }

  // opendir() would allocate, and a thread that is gone may hold a lock of the program's allocator.
  void ReleaseAll() const HF_REQUIRES(mutex_) {
    const int links = ::open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (links < 0) return;
    std::array<char, 2048> entries = {};
    ssize_t size = 0;
    while ((size = ::getdents64(links, entries.data(), entries.size())) > 0) {
      decltype(dirent64::d_reclen) length = 0;
      for (const char* entry = entries.data(); entry < entries.data() + size; entry += length) {
        std::memcpy(&length, entry + offsetof(dirent64, d_reclen), sizeof(length));
        ReleaseIfOfStore(links, entry + offsetof(dirent64, d_name));
      }
    }
    ::close(links);
  }

  // The number stays taken, by a directory on which reads and writes fail. An object that still has
  // the number can therefore never reach a file that the child opens later.
  void ReleaseIfOfStore(int links, const char* name) const HF_REQUIRES(mutex_) {
    int fd = -1;
    if (std::from_chars(name, name + std::strlen(name), fd).ec != std::errc()) return;
    if (::fcntl(fd, F_GETFD) != FD_CLOEXEC) return;  // The program means to pass it on.
    std::array<char, PATH_MAX> target = {};
    const ssize_t length = ::readlinkat(links, name, target.data(), target.size());
    if (length <= 0) return;
    const std::string_view path(target.data(), static_cast<size_t>(length));
    if (std::ranges::any_of(stores_, [path](const auto* files) { return files->Contains(path); }))
      ::dup3(links, fd, O_CLOEXEC);
  }

  Mutex mutex_;
  std::vector<const UninheritedFiles*> stores_ HF_GUARDED_BY(mutex_);
};

// Otherwise a fork during the first call of OfProcess would leave its guard locked in the child.
[[gnu::constructor(101)]] void RegisterFileForkHandlers() { FilesOfStores::OfProcess(); }

}  // namespace

UninheritedFiles::UninheritedFiles(const std::string& directory, const std::string& log_folder,
                                   const std::string& dump_name)
    : directory_(ResolvedDirectoryPrefix(directory)),
      log_directory_(ResolvedDirectoryPrefix(directory_ + log_folder)),
      partial_dump_prefix_("temp-" + dump_name + ".") {
  FilesOfStores::OfProcess().Add(this);
}

UninheritedFiles::~UninheritedFiles() { FilesOfStores::OfProcess().Remove(this); }

bool UninheritedFiles::Contains(std::string_view path) const {
  constexpr std::string_view kDeleted = " (deleted)";
  if (path.ends_with(kDeleted)) path.remove_suffix(kDeleted.size());
  // With `appenddirname .` or `..`, the log has no folder of its own.
  if (path.starts_with(log_directory_) && !directory_.starts_with(log_directory_))
    return MatchesAnyFilePattern(kLogFilePatterns, path.substr(log_directory_.size()));
  if (!path.starts_with(directory_)) return false;
  const std::string_view name = path.substr(directory_.size());
  return name.starts_with(partial_dump_prefix_) || MatchesAnyFilePattern(kDataFilePatterns, name);
}

}  // namespace holdfast
