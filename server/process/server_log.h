// The operator's log: lines as Redis writes them, to a file or standard output.
//   1234:M 22 Nov 2026 15:15:15.123 * Ready to accept connections
// Control characters in a message are escaped, so that each message is exactly one line.
// Owned by main(). Any thread. A line that cannot be written is lost; nothing else fails.
#pragma once

#include <atomic>
#include <climits>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::server {

class ServerLog final : public Logger {
 public:
  ServerLog();
  ~ServerLog() override;
  ServerLog(const ServerLog&) = delete;
  ServerLog& operator=(const ServerLog&) = delete;

  // Appends to the file at `path`, also if another one is put there later; empty: standard output.
  // An error if a store keeps its data there. The file is closed to other users.
  Status Open(const std::string& path);
  // Without a level (`loglevel nothing`), only WriteFromSignalHandler writes.
  void SetLevel(std::optional<LogLevel> level) {
    lowest_level_.store(level ? static_cast<int>(*level) : INT_MAX, std::memory_order_relaxed);
  }
  void Write(LogLevel level, std::string_view line) override;
  // Writes a warning without locking or allocating, and truncates a long one. It is
  // async-signal-safe. Open must not run at the same time.
  void WriteFromSignalHandler(std::string_view line) const;

 private:
  int64_t LookUpUtcOffset();
  void FollowPath();

  std::mutex mutex_;
  std::string path_;
  std::atomic<int> descriptor_{1};
  // The offset of local time as it was last looked up. A signal handler cannot do that.
  std::atomic<int64_t> utc_offset_s_{0};
  std::atomic<int> lowest_level_{static_cast<int>(LogLevel::kNotice)};
};

}  // namespace holdfast::server
