// Collects the keyspace events of an execution, which clients receive through pub/sub with Redis's
// names and in Redis's order. A command adds its events after the change (CommandContext::Notify).
// KeyAccess adds those that do not depend on the command: expired, evicted, new and keymiss.
//
// The executing thread owns the collector and fills it under the locks of the keys. The events are
// published at the end of the execution, under the same locks. If no events are wanted there is no
// collector, and an event costs only the test of a null pointer.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::keyspace {

// Each is one bit of the parameter notify-keyspace-events (engine/config/config_values.h).
enum class EventClass : uint32_t {
  kGeneric = 1u << 2,
  kString = 1u << 3,
  kList = 1u << 4,
  kSet = 1u << 5,
  kHash = 1u << 6,
  kSortedSet = 1u << 7,
  kExpired = 1u << 8,
  kEvicted = 1u << 9,
  kStream = 1u << 10,
  kKeyMiss = 1u << 11,
  kModule = 1u << 13,
  kNew = 1u << 14,
};

struct KeyEvent {
  std::string_view name;  // of the event; lives as long as the program
  int database;
  std::string key;
  bool operator==(const KeyEvent&) const = default;
};

class KeyEvents {
 public:
  void set_wanted(uint32_t classes) { wanted_ = classes; }
  void Add(EventClass what, std::string_view name, int database, std::string_view key) {
    if ((wanted_ & static_cast<uint32_t>(what)) == 0) return;
    events_.push_back({.name = name, .database = database, .key = std::string(key)});
  }
  bool Empty() const { return events_.empty(); }
  const std::vector<KeyEvent>& events() const { return events_; }
  void Clear() { events_.clear(); }
  // The run ended before it did anything, and will begin anew: but what it found expired it has
  // told. The first `kept` were there before it.
  void KeepExpired(size_t kept = 0) {
    const auto rest = events_.begin() + static_cast<std::ptrdiff_t>(kept);
    events_.erase(std::remove_if(rest, events_.end(),
                                 [](const KeyEvent& event) { return event.name != "expired"; }),
                  events_.end());
  }

 private:
  uint32_t wanted_ = 0;
  std::vector<KeyEvent> events_;
};

}  // namespace holdfast::keyspace
