#include "server/process/server_log.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <span>

#include "engine/core/escaping_logger.h"
#include "engine/support/file_modes.h"

namespace holdfast::server {
namespace {

// An older version or logrotate may have created the file. It is async-signal-safe.
int OpenFile(const std::string& path) {
  const int opened = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kFileMode);
  if (opened >= 0) CloseToOthers(opened);
  return opened;
}

constexpr size_t kMostPrefixBytes = 64;

// Writes the process id, the time and the level's mark to `out`, and returns their length. It is
// async-signal-safe.
size_t FormatPrefix(char* out, const timespec& now, int64_t utc_offset_s, LogLevel level) {
  constexpr char kMarks[] = {'.', '-', '*', '#'};
  constexpr std::string_view kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                          "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const std::chrono::sys_seconds local{std::chrono::seconds(now.tv_sec + utc_offset_s)};
  const auto midnight = std::chrono::floor<std::chrono::days>(local);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss time(local - midnight);
  const auto written = fmt::format_to_n(
      out, kMostPrefixBytes, "{}:M {:02} {} {} {:02}:{:02}:{:02}.{:03} {} ", ::getpid(),
      static_cast<unsigned>(date.day()), kMonths[static_cast<unsigned>(date.month()) - 1],
      static_cast<int>(date.year()), time.hours().count(), time.minutes().count(),
      time.seconds().count(), now.tv_nsec / 1'000'000, kMarks[static_cast<size_t>(level)]);
  return static_cast<size_t>(written.out - out);
}

// Whether it begins as an RDB file, a log of commands or the list of a log's files does: a path
// given by mistake. (What is no ordinary file may keep a reader waiting.)
bool HoldsData(const std::string& path) {
  std::error_code failed;
  if (!std::filesystem::is_regular_file(path, failed)) return false;
  char bytes[8];
  std::ifstream file(path, std::ios::binary);
  file.read(bytes, sizeof(bytes));
  const std::string_view start(bytes, static_cast<size_t>(file.gcount()));
  return std::ranges::any_of(
      std::to_array<std::string_view>({"REDIS0", "#HF:", "#TS:", "*", "file "}),
      [start](std::string_view each) { return start.starts_with(each); });
}

// False, too, if there is no file at the path.
bool IsAt(const std::string& path, int descriptor) {
  struct stat there{};
  struct stat open{};
  return ::stat(path.c_str(), &there) == 0 && ::fstat(descriptor, &open) == 0 &&
         there.st_dev == open.st_dev && there.st_ino == open.st_ino;
}

}  // namespace

ServerLog::ServerLog() { LookUpUtcOffset(); }

int64_t ServerLog::LookUpUtcOffset() {
  const time_t now = ::time(nullptr);
  tm parts{};
  ::localtime_r(&now, &parts);
  utc_offset_s_.store(parts.tm_gmtoff);
  return parts.tm_gmtoff;
}

ServerLog::~ServerLog() {
  if (descriptor_ > 2) ::close(descriptor_);
}

Status ServerLog::Open(const std::string& path) {
  if (path.empty()) return {};
  if (HoldsData(path))
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("the log file {} holds data of a store; set 'logfile' to another path", path));
  const int opened = OpenFile(path);
  if (opened < 0)
    return MakeError(ErrorCode::kIoError,
                     fmt::format("can't open the log file {}: {}", path, std::strerror(errno)));
  const std::lock_guard lock(mutex_);
  descriptor_ = opened;
  path_ = path;
  return {};
}

// logrotate moves the file away and tells nobody: redis-server opens it for each line. Under the
// mutex. If there can be no new one, the old one is better than none.
void ServerLog::FollowPath() {
  if (path_.empty() || IsAt(path_, descriptor_)) return;
  const int opened = OpenFile(path_);
  if (opened < 0) return;
  ::close(descriptor_.exchange(opened));
}

void ServerLog::Write(LogLevel level, std::string_view line) {
  if (static_cast<int>(level) < lowest_level_.load(std::memory_order_relaxed)) return;
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  std::string text(kMostPrefixBytes, ' ');
  text.resize(FormatPrefix(text.data(), now, LookUpUtcOffset(), level));
  text.append(EscapeForLog(line)).push_back('\n');
  const std::lock_guard lock(mutex_);
  FollowPath();
  if (::write(descriptor_, text.data(), text.size()) < 0) return;
}

void ServerLog::WriteFromSignalHandler(std::string_view line) const {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  std::array<char, 1024> text{};
  size_t size = FormatPrefix(text.data(), now, utc_offset_s_.load(), LogLevel::kWarning);
  size += EscapeForLog(line, std::span(text).subspan(size, text.size() - size - 1));
  text[size++] = '\n';
  const int current = descriptor_.load();
  const int reopened = path_.empty() || IsAt(path_, current) ? -1 : OpenFile(path_);
  [[maybe_unused]] const ssize_t written =
      ::write(reopened >= 0 ? reopened : current, text.data(), size);
  if (reopened >= 0) ::close(reopened);
}

}  // namespace holdfast::server
