// ACL LOG lists denials, newest first. A denial that repeats within a minute is counted in its
// existing entry. Users owns the log, and any thread may call it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/request.h"
#include "holdfast/clock.h"

namespace holdfast::acl {

// Where the command stood.
enum class Place : uint8_t { kTopLevel, kTransaction, kScript, kModule };

struct Denial {
  Denied reason = Denied::kNothing;
  Place place = Place::kTopLevel;
  std::string object = {};  // the command, key or channel; of a failed login the command that tried
  std::string user = {};
  std::string client = {};  // its line of CLIENT LIST, when it happened last
  uint64_t count = 1;
  uint64_t id = 0;
  UnixMs first_ms = 0;
  UnixMs last_ms = 0;
};

class DenialLog {
 public:
  // Keeps at most `most` entries.
  void Add(Denial denial, UnixMs now_ms, size_t most);
  void Clear();
  std::vector<Denial> Newest(size_t most) const;
  // Since the start or the last CONFIG RESETSTAT, kept or not.
  uint64_t Count(Denied reason) const { return CounterOf(reason).load(std::memory_order_relaxed); }
  void ResetCounts();

 private:
  static constexpr size_t kReasons = static_cast<size_t>(Denied::kChannel) + 1;
  const std::atomic<uint64_t>& CounterOf(Denied reason) const {
    return counts_[static_cast<size_t>(reason)];
  }

  std::array<std::atomic<uint64_t>, kReasons> counts_{};
  mutable std::mutex mutex_;
  std::list<Denial> entries_;  // under mutex_, as is the next
  uint64_t next_id_ = 0;
};

}  // namespace holdfast::acl
